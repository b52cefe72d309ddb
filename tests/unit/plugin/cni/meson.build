test('cni', executable('test_cni', ['core_test.cc', 'netavark_test.cc', 'plugin_test.cc'],
  dependencies: [cni_dep, test_dep]), suite: 'unit', timeout: 120)
test('cni-netns', executable('test_cni_netns', ['netavark_netns_test.cc', 'netns_test.cc', 'policy_test.cc',
  'table_test.cc'],
  dependencies: [cni_dep, test_dep]), suite: 'netns', timeout: 240)
test('cni-kill', executable('test_cni_kill', ['kill_test.cc', 'supervisor.cc'],
  dependencies: [cni_dep, test_dep]), suite: 'netns', timeout: 300,
  env: {'WEFT_WEAVE_NET': weave_net_exe.full_path()}, depends: weave_net_exe)
