test('fastdp', executable('test_fastdp', ['maps_test.cc', 'one_way_test.cc', 'tunnel_test.cc'], dependencies: [fastdp_core_dep, test_dep]), suite: 'unit')
test('fastdp-netns', executable('test_fastdp_netns', ['netns_programs_test.cc'],
  dependencies: [fastdp_dep, test_dep]), suite: 'netns', timeout: 300)
