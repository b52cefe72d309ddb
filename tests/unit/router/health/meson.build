test('health', executable('test_health',
  ['cut_vertices_test.cc', 'health_wire_test.cc', 'host_table_test.cc', 'reachability_test.cc',
   'report_pacer_test.cc'],
  dependencies: [health_dep, test_dep]), suite: 'unit')
