test('overlay', executable('test_overlay', ['overlay_test.cc', 'source_check_test.cc'],
  dependencies: [overlay_dep, test_dep]), suite: 'unit')
