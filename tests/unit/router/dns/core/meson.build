# glibc's own parser of DNS messages.
resolv_dep = cxx.find_library('resolv')
test('names', executable('test_names',
  ['directory_test.cc', 'domain_name_test.cc', 'forwarding_test.cc', 'message_test.cc',
   'host_names_test.cc', 'table_test.cc', 'zone_test.cc'],
  dependencies: [dns_core_dep, resolv_dep, test_dep]), suite: 'unit')
