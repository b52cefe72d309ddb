test('ipam', executable('test_ipam',
  ['allocator_bounds_test.cc', 'allocator_harness.cc', 'allocator_large_mesh_test.cc',
   'allocator_mesh_test.cc',
   'allocator_requests_test.cc', 'allocator_restart_test.cc',
   'allocator_shares_test.cc', 'boltdb_test.cc', 'paxos_test.cc',
   'ring_difference_test.cc', 'ring_prefixes_test.cc', 'ring_test.cc',
   'solo.cc', 'space_test.cc'],
  dependencies: [ipam_dep, test_dep]), suite: 'unit', timeout: 240)
