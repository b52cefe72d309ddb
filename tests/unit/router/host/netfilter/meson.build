test('netfilter', executable('test_netfilter',
  ['forward_gate_test.cc', 'weave_leftovers_test.cc'],
  dependencies: [linux_dep, netfilter_core_dep, test_dep]), suite: 'unit')
test('netfilter-netns', executable('test_netfilter_netns', ['netns_firewall_test.cc'],
  dependencies: [netfilter_dep, test_dep]), suite: 'netns', is_parallel: false, timeout: 120)
