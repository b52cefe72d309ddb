test('peer', executable('test_peer',
  ['config_history_test.cc',
  'config_news_test.cc',
   'muted_test.cc', 'name_news_test.cc', 'nicknames_test.cc', 'pod_news_test.cc',
   'path_sync_test.cc', 'reconciler_test.cc', 'seed_conflict_test.cc'],
  dependencies: [peer_dep, test_dep]), suite: 'unit')
