test('sleeve', executable('test_sleeve', ['sleeve_test.cc'],
  dependencies: [sleeve_dep, test_dep]), suite: 'unit')
