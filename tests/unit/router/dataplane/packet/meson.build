test('packet', executable('test_packet', ['headers_test.cc', 'segmenter_test.cc'],
  dependencies: [packet_dep, test_dep]), suite: 'unit')
