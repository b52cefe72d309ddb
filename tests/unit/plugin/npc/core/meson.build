test('npc', executable('test_npc',
  ['announced_pods_test.cc', 'attachments_test.cc', 'cases.cc', 'cluster_policy_test.cc', 'doubtful_test.cc',
   'e2e_egress_test.cc', 'e2e_ingress_test.cc', 'foreign_changes_test.cc',
   'generated_test.cc', 'generator.cc', 'ipv6_test.cc',
   'kernel_model.cc', 'letters.cc', 'mesh_compiler_test.cc',
   'node_policy_test.cc', 'policy_limits_test.cc', 'policy_words_test.cc',
   'rule_parser.cc', 'world.cc'],
  override_options: small_groups,
  dependencies: [linux_dep, npc_core_dep, test_dep]), suite: 'unit', timeout: 480)
