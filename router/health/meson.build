health_lib = static_library('weft_health',
  ['cut_vertices.cc', 'health_wire.cc', 'host_table.cc', 'reachability.cc', 'report_pacer.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: base_dep)
health_dep = declare_dependency(link_with: health_lib, dependencies: base_dep)
