test('cli', executable('test_cli', ['completion_test.cc', 'departure_test.cc', 'docker_test.cc', 'runtimes_test.cc',
  'hosts_test.cc', 'launch_test.cc', 'map_test.cc', 'run_test.cc', 'members_test.cc', 'names_test.cc', 'secret_test.cc',
  'draft_review_test.cc', 'firewall_remedy_test.cc', 'usage_test.cc', 'yaml_test.cc', 'hostile_daemon_test.cc'],
  dependencies: [cli_dep, test_dep]), suite: 'unit', timeout: 120)
