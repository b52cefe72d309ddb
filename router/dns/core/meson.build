dns_core_lib = static_library('weft_dns_core',
  ['departed_names.cc', 'directory.cc', 'domain_name.cc', 'forwarding.cc', 'host_names.cc', 'marks.cc',
   'message.cc', 'owned_names.cc', 'table.cc', 'table_wire.cc', 'zone.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: [base_dep, gob_dep])
dns_core_dep = declare_dependency(link_with: dns_core_lib, dependencies: [base_dep, gob_dep])
