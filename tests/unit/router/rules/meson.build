test('rules', executable('test_rules', ['gate_test.cc', 'rules_test.cc'],
  dependencies: [rules_dep, test_dep]), suite: 'unit')
