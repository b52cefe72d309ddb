test('daemon-client', executable('test_daemon_client', ['daemon_client_test.cc', 'guard_records_test.cc',
  'host_servers_test.cc'],
  dependencies: [client_dep, test_dep]), suite: 'unit')
