test('rules', executable('test_rules', ['rules_test.cc'], dependencies: [rules_dep, test_dep]),
  suite: 'unit')
