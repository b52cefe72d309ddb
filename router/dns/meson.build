dns_deps = [base_dep, io_dep, dns_core_dep]
dns_lib = static_library('weft_dns',
  ['framing.cc', 'listener.cc', 'resolv_conf.cc', 'server.cc', 'upstream.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: dns_deps)
dns_dep = declare_dependency(link_with: dns_lib, dependencies: dns_deps)
