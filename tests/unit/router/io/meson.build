test('io', executable('test_io',
  ['event_loop_test.cc', 'hang_up_test.cc', 'http_address_test.cc', 'http_caller_test.cc', 'http_message_test.cc',
   'http_request_reader_test.cc', 'http_test.cc', 'log_writer_test.cc',
   'service_manager_test.cc', 'socket_store_test.cc', 'tcp_test.cc', 'udp_test.cc'],
  dependencies: [io_dep, test_dep]), suite: 'unit', timeout: 120)
test('io-netns', executable('test_io_netns', ['netns_udp_test.cc'],
  dependencies: [io_dep, linux_dep, test_dep]), suite: 'netns', is_parallel: false)
