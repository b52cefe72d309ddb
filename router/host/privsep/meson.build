privsep_deps = [base_dep, io_dep, threads_dep]
privsep_lib = static_library('weft_privsep',
  ['drop_root.cc', 'helper_process.cc', 'path_rules.cc', 'root_service.cc'],
  override_options: control_plane, include_directories: root_inc, dependencies: privsep_deps)
privsep_dep = declare_dependency(link_with: privsep_lib, dependencies: privsep_deps)
