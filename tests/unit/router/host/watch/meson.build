test('host-watch', executable('test_host_watch', ['reconciler_test.cc'],
  dependencies: [host_watch_core_dep, test_dep]), suite: 'unit')
