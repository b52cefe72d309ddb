http_lib = static_library('weft_http', ['base64.cc', 'http.cc', 'http_text.cc', 'proxy.cc'],
  override_options: control_plane,
  include_directories: root_inc, dependencies: base_dep)
http_dep = declare_dependency(link_with: http_lib, dependencies: base_dep)
