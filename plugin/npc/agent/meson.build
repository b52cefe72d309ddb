npc_agent_deps = [base_dep, json_dep, crypto_dep, io_dep, linux_dep, netfilter_dep, kube_agent_dep,
  npc_core_dep, cli11_dep]
npc_agent_lib = static_library('weft_npc_agent',
  ['agent.cc', 'blocked_ports.cc', 'bridge_switch.cc', 'cluster_objects.cc', 'connection_cutter.cc',
   'deny_log.cc', 'enforcer.cc', 'histogram.cc', 'kernel.cc', 'mesh_news.cc', 'metrics.cc', 'options.cc',
   'mesh_agent.cc', 'mesh_denials.cc', 'mesh_pages.cc', 'mesh_session.cc',
   'pages.cc', 'pod_ports.cc', 'saved_policies.cc', 'weave_rules.cc'],
  override_options: control_plane,
  include_directories: root_inc,
  dependencies: npc_agent_deps)
npc_agent_dep = declare_dependency(link_with: npc_agent_lib, dependencies: npc_agent_deps)
executable('weave-npc', 'main.cc', dependencies: [npc_agent_dep, privsep_dep], install: true,
  override_options: control_plane)
