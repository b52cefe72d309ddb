test('swift_edge', executable('test_swift_edge',
  ['batching_test.cc', 'big_tcp_test.cc', 'byte_ring_test.cc', 'mailbox_test.cc',
   'udp_group_test.cc', 'worker_test.cc'],
  dependencies: [swift_dep, packet_dep, test_dep]), suite: 'unit', timeout: 120)
