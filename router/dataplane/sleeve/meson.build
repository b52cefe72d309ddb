sleeve_lib = static_library('weft_sleeve',
  ['opener.cc', 'outbox.cc', 'path_mtu.cc', 'replay_window.cc', 'sending.cc', 'tunnel.cc', 'wire.cc'],
  include_directories: root_inc, dependencies: [base_dep, crypto_dep, packet_dep, overlay_dep])
sleeve_dep = declare_dependency(link_with: sleeve_lib, dependencies: [base_dep, crypto_dep, packet_dep, overlay_dep])
