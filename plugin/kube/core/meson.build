kube_core_deps = [base_dep, http_dep, json_dep]
kube_core_lib = static_library('weft_kube_core',
  ['argument_list.cc', 'cluster_id.cc',
   'compare_and_swap.cc', 'effects.cc', 'events.cc', 'http.cc', 'json_text.cc',
   'launch_environment.cc', 'lease.cc', 'list_watch.cc', 'mesh_members.cc', 'mesh_report.cc', 'node_condition.cc',
   'objects.cc', 'password_history.cc', 'peer_list.cc', 'peers.cc', 'reclaim.cc', 'seed.cc', 'takeover.cc',
   'troubles.cc', 'leadership.cc', 'watch_event.cc', 'lean_json.cc', 'replacement.cc',
   'exported_services.cc', 'pod_cidr.cc', 'service_range.cc', 'reachability.cc', 'standby_gate.cc'],
  override_options: control_plane,
  include_directories: root_inc,
  dependencies: kube_core_deps)
kube_core_dep = declare_dependency(link_with: kube_core_lib, dependencies: kube_core_deps)
