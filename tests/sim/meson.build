# The simulators need no test framework, so the release tree builds them on request.
sim_world = static_library('sim_world',
  ['go_reader.cc', 'network.cc', 'ledger.cc', 'route_reference.cc', 'world.cc', 'world_clients.cc',
   'world_checks.cc', 'fault.cc', 'history.cc', 'recovery.cc'],
  include_directories: root_inc, dependencies: [peer_dep], build_by_default: false)
executable('weft-sim', 'sim_main.cc', link_with: sim_world, dependencies: [peer_dep],
  build_by_default: false)
executable('weft-members', 'members_main.cc', dependencies: [trust_dep], build_by_default: false)
executable('weft-lifecycle',
  ['lifecycle/admin.cc', 'lifecycle/fleet.cc', 'lifecycle/ledger.cc', 'lifecycle/main.cc',
   'lifecycle/recovery.cc', 'lifecycle/script.cc', 'lifecycle/toy_curves.cc', 'scale_world.cc'],
  include_directories: root_inc, dependencies: [peer_dep, api_dep], override_options: control_plane,
  build_by_default: false)
if get_option('tests')
  test('sim', executable('test_sim',
    ['go_reader_test.cc', 'histories_test.cc', 'ledger_test.cc', 'names_test.cc', 'pods_test.cc',
     'ephemeral_test.cc', 'first_addresses_test.cc', 'reconciliation_test.cc', 'scale_world.cc'],
    link_with: sim_world, dependencies: [peer_dep, test_dep]), suite: 'sim', timeout: 600)
endif

# The two instruments of `scripts/bench scale`. The linker wraps only calls between objects.
executable('weft-scale',
  ['scale_main.cc', 'metered_mesh.cc', 'scale_world.cc', 'lifecycle/toy_curves.cc'],
  include_directories: root_inc, dependencies: [peer_dep], override_options: ['unity=off'],
  link_args: '-Wl,--wrap=crypto_sign_ed25519_verify_detached', build_by_default: false)
executable('weft-crowd', ['crowd_main.cc', 'crowd.cc', 'feed.cc', 'scale_world.cc'],
  include_directories: root_inc, dependencies: [peer_dep, dataplane_dep, io_dep, health_dep],
  cpp_args: '-fno-access-control', override_options: control_plane, build_by_default: false)
# A mesh that real weavers join; see tests/netns/thousand_test.py.
executable('weft-feed', ['feed_main.cc', 'feed.cc', 'scale_world.cc'],
  include_directories: root_inc, dependencies: [peer_dep, dataplane_dep, io_dep],
  build_by_default: false)

# The same program with faults to be found: calls of these functions end in mutants.cc.
mutated = ['_ZN4weft4ipam4Ring5mergeERKNS0_8RingDataERKNS0_11IntervalSetE',
  '_ZN4weft4ipam4Ring5grantENS_7IpRangeENS_8PeerNameE',
  '_ZN4weft4ipam4Ring11report_freeERKNS0_5SpaceE',
  '_ZNK4weft4ipam5Paxos9consensusEv',
  '_ZN4weft4ipam9Allocator9on_deniedENS_8PeerNameENS_7IpRangeE',
  '_ZN4weft4ipam9Allocator13retry_pendingEv',
  '_ZN4weft4ipam9Allocator6cancelENSt6chrono10time_pointINS_14MonotonicClockENS2_8durationIlSt5ratioILl1ELl1000000000EEEEEENS0_9RequestIdERSt6vectorISt7variantIJNS0_6effect9BroadcastENSD_14RelayBroadcastENSD_7UnicastENSD_4TellENSD_9StoreRingENSD_10StoreOwnedENSD_5ReplyENS_7LogLineEEESaISM_EE',
  '_ZNK4weft4ipam10OwnedTable9addressesESt17basic_string_viewIcSt11char_traitsIcEE',
  '_ZN4weft6gossip8Topology7collectERKSt3mapINS_8PeerNameES3_St4lessIS3_ESaISt4pairIKS3_S3_EEE',
  '_ZN4weft6gossip8Topology20establish_connectionENS_8PeerNameEb',
  '_ZNK4weft6gossip6Routes10has_detourENS_8PeerNameENS1_5LinksE',
  '_ZN4weft6gossip6Routes11recalculateERKSt3mapINS_8PeerNameENS0_10PeerRecordESt4lessIS3_ESaISt4pairIKS3_S4_EEE',
  '_ZN4weft6gossip6Routes13update_floodsERKSt6vectorINS1_6ChangeESaIS3_EE',
  '_ZN4weft4ipam9Allocator5startENSt6chrono10time_pointINS_14MonotonicClockENS2_8durationIlSt5ratioILl1ELl1000000000EEEEEERKNS0_15StoredAllocatorERSt6vectorISt7variantIJNS0_6effect9BroadcastENSF_14RelayBroadcastENSF_7UnicastENSF_4TellENSF_9StoreRingENSF_10StoreOwnedENSF_5ReplyENS_7LogLineEEESaISO_EE']
wraps = []
foreach name : mutated
  wraps += '-Wl,--wrap=' + name
endforeach
# The linker sees only calls between objects, so this program has its own copies of two libraries.
# Each file that defines a wrapped function is compiled by itself.
defining = ['flood_hops.cc', 'routes.cc', 'topology.cc', 'allocator.cc', 'allocator_donors.cc',
  'allocator_requests.cc', 'owned_table.cc', 'paxos.cc', 'ring.cc', 'ring_merge.cc']
single = []
grouped = []
foreach source : gossip_sources + ipam_sources
  if import('fs').name(source) in defining
    single += source
  else
    grouped += source
  endif
endforeach
mutant_groups = static_library('mutant_groups', grouped, override_options: control_plane,
  dependencies: peer_dep, build_by_default: false)
executable('weft-sim-mutants', ['sim_main.cc', 'mutants.cc', single],
  override_options: ['unity=off'] + control_plane, link_whole: mutant_groups,
  link_with: sim_world, link_args: wraps, dependencies: [peer_dep], build_by_default: false)
