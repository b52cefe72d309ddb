test('dataplane', executable('test_dataplane', 
  ['allocation_test.cc', 'frames_test.cc', 'mesh_test.cc', 'pair_test.cc', 'path_mtu_test.cc'],
  dependencies: [dataplane_dep, test_dep]), suite: 'unit')
# Apart from the above, which counts allocations and so replaces operator new.
test('dataplane_swift', executable('test_dataplane_swift', ['direct_test.cc', 'fallback_test.cc', 'kernel_links_test.cc', 'kernel_test.cc', 'pace_test.cc', 'relays_test.cc',
  'requests_test.cc', 'swift_test.cc'],
  dependencies: [dataplane_dep, test_dep]), suite: 'unit', timeout: 120)
test('dataplane_poor_links', executable('test_dataplane_poor_links', 'poor_links_test.cc',
  dependencies: [dataplane_dep, test_dep]), suite: 'unit', timeout: 240)
test('dataplane_flood', executable('test_dataplane_flood', 'flood_test.cc',
  dependencies: [dataplane_dep, test_dep]), suite: 'unit', timeout: 120)
test('dataplane_tcp', executable('test_dataplane_tcp', 'tcp_test.cc',
  dependencies: [dataplane_dep, test_dep]), suite: 'unit', timeout: 120)
