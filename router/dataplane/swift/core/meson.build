# The control machine of a tunnel: keys, probes, paths.
swift_tunnel_sources = ['key_exchange.cc', 'key_schedule.cc', 'meeting.cc', 'mtu_search.cc',
  'own_addresses.cc', 'pair.cc', 'pairs.cc', 'path.cc', 'port_check.cc', 'tunnel.cc', 'tunnel_wire.cc']
# The packet path of a worker.
swift_path_sources = ['candidates.cc', 'channel.cc', 'channel_table.cc', 'coalesce.cc', 'epoch.cc', 'flow_headers.cc',
  'forwarder.cc', 'output.cc', 'reassembly.cc', 'receiving.cc', 'replay_window.cc',
  'sealed_frame.cc', 'segment.cc', 'sending.cc', 'train_builder.cc', 'vnet_header.cc', 'wire.cc']
swift_core_lib = static_library('weft_swift_core', swift_path_sources + swift_tunnel_sources,
  include_directories: root_inc,
  # The packet path's small functions are inlined only within one unit, and only if no other library
  # could replace them.
  cpp_args: ['-fno-semantic-interposition'],
  override_options: ['unity_size=@0@'.format(swift_path_sources.length())],
  dependencies: [base_dep, crypto_dep, gossip_dep, packet_dep, overlay_dep])
swift_core_dep = declare_dependency(link_with: swift_core_lib,
  dependencies: [base_dep, crypto_dep, gossip_dep, packet_dep, overlay_dep])
