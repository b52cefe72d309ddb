test('kube-core', executable('test_kube_core',
  ['api_model.cc', 'decode_test.cc', 'launch_environment_test.cc', 'list_watch_property_test.cc',
   'list_watch_test.cc', 'mesh_members_test.cc', 'node_words_test.cc', 'peers_test.cc', 'reclaim_test.cc',
   'reclaim_world.cc', 'seed_test.cc', 'shared_objects_test.cc', 'troubles_test.cc',
   'exported_services_test.cc', 'leadership_test.cc', 'password_history_test.cc', 'standby_gate_test.cc'],
  dependencies: [kube_core_dep, test_dep]), suite: 'unit', timeout: 240)
