overlay_lib = static_library('weft_overlay',
  ['address_owners.cc', 'address_query.cc', 'control_wire.cc', 'decision.cc', 'false_claims.cc', 'flood_filter.cc', 'flood_log.cc', 'forward_table.cc', 'forwarding.cc',
   'lookup_wire.cc', 'mac_contests.cc', 'mac_lookups.cc', 'mac_table.cc', 'overlay_switch.cc', 'ping_frame.cc', 'request_fallback.cc', 'request_router.cc', 'silent_link.cc', 'source_check.cc'],
  include_directories: root_inc, dependencies: [base_dep, gossip_dep, packet_dep])
overlay_dep = declare_dependency(link_with: overlay_lib, dependencies: [base_dep, gossip_dep, packet_dep])
