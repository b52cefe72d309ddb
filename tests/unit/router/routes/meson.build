test('routes', executable('test_routes', ['decision_test.cc'],
  dependencies: [routes_dep, test_dep], override_options: one_by_one,
  cpp_pch: '../../../pch/test_pch.h'), suite: 'unit')
