test('overlay', executable('test_overlay', ['flood_rules_test.cc', 'overlay_test.cc', 'requests_test.cc', 'silent_link_test.cc', 'source_check_test.cc'],
  dependencies: [overlay_dep, test_dep]), suite: 'unit')
