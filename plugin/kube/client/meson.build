kube_client_deps = [base_dep, kube_core_dep, io_dep, openssl_dep]
kube_client_lib = static_library('weft_kube_client', ['api_client.cc', 'cluster.cc', 'tls.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: kube_client_deps)
kube_client_dep = declare_dependency(link_with: kube_client_lib, dependencies: kube_client_deps)
