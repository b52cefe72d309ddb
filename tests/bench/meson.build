# Micro-benchmarks of the packet path, of the kernel's floods, of gossip and of network policies, on Google Benchmark. They
# mean something in a release build, which is what scripts/bench --micro gossip makes and runs.
benchmark_dep = dependency('benchmark')
executable('bench_swift', ['swift_bench.cc'], include_directories: root_inc,
  dependencies: [swift_core_dep, benchmark_dep])
executable('bench_paths', ['paths_bench.cc'], include_directories: root_inc,
  dependencies: [dataplane_dep])
executable('bench_gossip', ['gossip_bench.cc'], include_directories: root_inc,
  dependencies: [ipam_dep, gossip_dep, benchmark_dep])
executable('bench_policy', ['policy_bench.cc'], include_directories: root_inc,
  dependencies: [npc_core_dep, benchmark_dep])
executable('bench_flood', ['flood_bench.cc'], include_directories: root_inc,
  dependencies: [fastdp_dep, benchmark_dep])
