json_deps = [base_dep, dependency('nlohmann_json')]
json_lib = static_library('weft_json', ['conditions.cc', 'json.cc', 'parse.cc'],
  override_options: control_plane, dependencies: json_deps)
json_dep = declare_dependency(link_with: json_lib, dependencies: json_deps)
