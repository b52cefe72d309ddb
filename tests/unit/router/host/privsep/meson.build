test('privsep', executable('test_privsep', ['root_service_test.cc'],
  dependencies: [daemon_dep, test_dep]), suite: 'unit')
