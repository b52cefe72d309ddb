test('routes', executable('test_routes', ['decision_test.cc', 'planner_test.cc'],
  dependencies: [routes_dep, test_dep]), suite: 'unit')
