client_lib = static_library('weft_client', ['daemon_client.cc', 'docker_files.cc', 'guard_records.cc', 'host_servers.cc', 'release_queue.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: [http_dep, json_dep, linux_dep])
client_dep = declare_dependency(link_with: client_lib, dependencies: [http_dep, json_dep, linux_dep])
