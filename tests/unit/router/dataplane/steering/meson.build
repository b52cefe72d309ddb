test('steering', executable('test_steering', 'flow_class_test.cc',
  include_directories: root_inc, dependencies: test_dep), suite: 'unit')
