swift_deps = [base_dep, swift_core_dep, linux_dep, threads_dep]
swift_lib = static_library('weft_swift',
  ['big_tcp_probe.cc', 'byte_ring.cc', 'datagram_source.cc', 'send_queue.cc', 'tap_queue.cc',
   'thread_scheduling.cc', 'train_sender.cc', 'udp_group.cc', 'worker.cc', 'worker_link.cc',
   'worker_pool.cc'],
  include_directories: root_inc, dependencies: swift_deps)
swift_dep = declare_dependency(link_with: swift_lib, dependencies: swift_deps)
