test('swift_control', executable('test_swift_control',
  ['keys_test.cc', '../nat/hole_punch_test.cc', 'mtu_search_test.cc', 'path_test.cc', 'tunnel_test.cc', 'wire_test.cc'],
  dependencies: [swift_core_dep, test_dep]), suite: 'unit', timeout: 240)
