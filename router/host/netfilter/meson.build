netfilter_deps = [base_dep, linux_dep, netfilter_core_dep, process_dep, threads_dep]
netfilter_lib = static_library('weft_netfilter',
  ['bridge_module.cc', 'host_firewall.cc', 'iptables.cc', 'root_firewall.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: netfilter_deps)
netfilter_dep = declare_dependency(link_with: netfilter_lib, dependencies: netfilter_deps)
