test('npc_agent', executable('test_npc_agent',
  ['deny_log_test.cc', 'lost_marks_test.cc', 'options_test.cc', 'sync_clock_test.cc',
   'weave_rules_test.cc'],
  dependencies: [npc_agent_dep, test_dep]), suite: 'unit')
