kube_host_lib = static_library('weft_kube_host', ['bridge_filter.cc', 'cni_config.cc', 'gateway_address.cc',
  'ip_forward.cc', 'kernel_options.cc', 'leftovers.cc', 'plugin_binaries.cc', 'stale_policies.cc'],
  override_options: control_plane,
  include_directories: root_inc,
  dependencies: [kube_files_dep, json_dep, linux_dep, netfilter_dep, process_dep])
kube_host_dep = declare_dependency(link_with: kube_host_lib,
  dependencies: [kube_files_dep, json_dep, linux_dep, netfilter_dep, process_dep])
