subdir('core')
trace_deps = [trace_core_dep, linux_dep]
trace_lib = static_library('weft_trace',
  ['frame_socket.cc', 'packet_trace.cc', 'read_surroundings.cc', 'test_flow.cc', 'test_port.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: trace_deps)
trace_dep = declare_dependency(link_with: trace_lib, dependencies: trace_deps)
