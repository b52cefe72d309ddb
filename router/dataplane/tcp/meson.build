tcp_lib = static_library('weft_tcp', 'tunnel.cc', include_directories: root_inc,
  dependencies: [base_dep, overlay_dep])
tcp_dep = declare_dependency(link_with: tcp_lib, dependencies: [base_dep, overlay_dep])
