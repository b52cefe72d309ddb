test('linux', executable('test_linux',
  ['container_subnets_test.cc', 'dump_retry_test.cc', 'masquerade_test.cc',
   'netfilter_wire_test.cc', 'nft_language_test.cc', 'nft_print.cc',
   'pod_guard_test.cc', 'tcp_sockets_test.cc'],
  dependencies: [linux_dep, test_dep]), suite: 'unit')
test('linux-netns', executable('test_linux_netns',
  ['netns_bridge_test.cc', 'netns_capture_test.cc', 'netns_guard_test.cc',
   'netns_language_test.cc', 'netns_link_test.cc', 'netns_netfilter_test.cc', 'netns_nft_test.cc',
   'netns_pod_test.cc', 'netns_tap_test.cc'],
  dependencies: [capture_dep, linux_dep, packet_dep, test_dep]), suite: 'netns', timeout: 300)
