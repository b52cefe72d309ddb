test('name_server', executable('test_name_server',
  ['resolv_conf_test.cc', 'server_test.cc', 'upstream_test.cc'],
  dependencies: [dns_dep, test_dep]), suite: 'unit')
