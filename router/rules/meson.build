rules_lib = static_library('weft_rules',
  ['answers.cc', 'claims.cc', 'denials.cc', 'directory.cc', 'gate.cc', 'inventory.cc', 'language.cc',
   'mesh_view.cc', 'rule_index.cc', 'rule_set.cc', 'verdict.cc'],
  override_options: control_plane, include_directories: root_inc, dependencies: base_dep)
rules_dep = declare_dependency(link_with: rules_lib, dependencies: base_dep)
