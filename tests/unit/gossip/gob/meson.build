test('gob', executable('test_gob',
  ['decoder_test.cc',
   'encoder_test.cc',
   'foreign_test.cc',
   'hostile_test.cc'],
  dependencies: [gob_dep, test_dep]), suite: 'unit')
