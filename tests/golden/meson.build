# One binary for all vectors; each library's vectors have a source file of their own.
golden_sources = ['peer_name_golden_test.cc',
  'ipam_wire_golden_test.cc', 'ring_golden_test.cc', 'space_golden_test.cc',
  'crypto_golden_test.cc',
  'gob_golden_test.cc',
  'gossip_golden_test.cc',
  'handshake_golden_test.cc',
  'mesh_recorded_golden_test.cc',
  'mesh_replay_golden_test.cc',
  'names_golden_test.cc',
  'recorded_streams.cc',
  'shown.cc',
  'stand_in.cc',
  '../sim/go_reader.cc',
  'routes_golden_test.cc',
  'sleeve_golden_test.cc',
  'sleeve_recorded_golden_test.cc',
  'weave_database_golden_test.cc']
golden_deps = [base_dep, crypto_dep, gob_dep, gossip_dep, ipam_dep, packet_dep, overlay_dep,
  sleeve_dep, dataplane_dep, dns_core_dep, peer_dep, json_dep, pcap_dep, golden_folder_dep, test_dep]
test('golden', executable('test_golden', golden_sources, dependencies: golden_deps,
  override_options: small_groups),
  suite: 'golden', timeout: 300)
