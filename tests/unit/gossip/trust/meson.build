test('trust', executable('test_trust', ['guests_test.cc',
  'membership_document_test.cc', 'members_test.cc', 'past_test.cc',
  'rules_test.cc'],
  dependencies: [trust_dep, test_dep]), suite: 'unit')
