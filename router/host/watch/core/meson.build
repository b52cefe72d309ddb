host_watch_core_lib = static_library('weft_host_watch_core', ['reconciler.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: base_dep)
host_watch_core_dep = declare_dependency(link_with: host_watch_core_lib, dependencies: base_dep)
