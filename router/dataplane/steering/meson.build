steering_lib = static_library('weft_steering', ['steering.cc'],
  include_directories: root_inc, dependencies: fastdp_dep)
steering_dep = declare_dependency(link_with: steering_lib, dependencies: fastdp_dep)
