test('kube_agent', executable('test_kube_agent',
  ['host_test.cc', 'notices_test.cc', 'password_source_test.cc', 'policy_test.cc', 'turn_file_test.cc'],
  dependencies: [kube_agent_dep, test_dep]), suite: 'unit')
