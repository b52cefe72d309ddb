test('name_server', executable('test_name_server',
  ['resolv_conf_test.cc', 'server_test.cc', 'upstream_test.cc'],
  dependencies: [dns_dep, test_dep], override_options: one_by_one,
  cpp_pch: '../../../pch/test_pch.h'), suite: 'unit')
