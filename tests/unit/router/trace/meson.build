test('trace', executable('test_trace',
  ['messages_test.cc', 'self_test_test.cc', 'verdict_test.cc'],
  dependencies: [trace_core_dep, test_dep]), suite: 'unit')
