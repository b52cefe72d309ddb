trace_core_deps = [base_dep, packet_dep, dns_core_dep]
trace_core_lib = static_library('weft_trace_core',
  ['name_lookup.cc', 'self_test.cc', 'sightings.cc', 'summary.cc', 'test_packet.cc',
   'trace_slots.cc', 'trace_tables.cc', 'trace_wire.cc', 'verdict.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: trace_core_deps)
trace_core_dep = declare_dependency(link_with: trace_core_lib, dependencies: trace_core_deps)
