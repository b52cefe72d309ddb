fastdp_lib = static_library('weft_fastdp',
  ['bpf.cc', 'kernel_objects.cc', 'kernel_path.cc', 'programs.cc'],
  include_directories: root_inc, dependencies: [fastdp_core_dep, linux_dep],
  # The kernel's headers and libc's define the same things: one file may not see both.
  override_options: ['unity=off'])
fastdp_dep = declare_dependency(link_with: fastdp_lib, dependencies: [fastdp_core_dep, linux_dep])
