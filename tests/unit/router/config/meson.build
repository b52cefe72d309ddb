test('config', executable('test_config', ['file_access_test.cc', 'json_text_test.cc', 'settings_test.cc', 'text_file_test.cc'], dependencies: [config_dep, test_dep]),
  suite: 'unit')
