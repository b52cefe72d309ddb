dataplane_lib = static_library('weft_dataplane', ['dataplane.cc', 'fallback.cc', 'frames.cc', 'kernel.cc', 'kernel_links.cc', 'links.cc', 'pace.cc', 'pairs.cc',
    'ping.cc', 'quality.cc', 'requests.cc', 'sources.cc', 'swift.cc', 'tcp.cc'],
  include_directories: root_inc,
  dependencies: [base_dep, crypto_dep, gossip_dep, packet_dep, overlay_dep, sleeve_dep, tcp_dep,
    swift_core_dep, fastdp_core_dep])
dataplane_dep = declare_dependency(link_with: dataplane_lib, dependencies: [base_dep, crypto_dep, gossip_dep, packet_dep, overlay_dep, sleeve_dep, tcp_dep,
    swift_core_dep, fastdp_core_dep])
