# One doctest binary per library; main() is shared. Files compile in groups, so a file whose helpers
# have common names puts them into a namespace of its own.
small_groups = ['unity_size=11'] # keeps the rebuild of a large program short
test_args = get_option('optimize_tests') ? [] : ['-O0', '-U_FORTIFY_SOURCE']
doctest_main = static_library('doctest_main', 'doctest_main.cc', include_directories: root_inc,
  cpp_args: test_args, dependencies: doctest_dep)
test_dep = declare_dependency(link_with: doctest_main, include_directories: root_inc,
  compile_args: test_args, dependencies: doctest_dep)
golden_folder = static_library('golden_folder', 'golden/default_folder.cc',
  include_directories: root_inc,
  cpp_args: ['-DWEFT_GOLDEN_DEFAULT="' + meson.current_source_dir() / 'golden' + '"'])
golden_folder_dep = declare_dependency(link_with: golden_folder, include_directories: root_inc)
subdir('unit')
subdir('golden')
subdir('fuzz')
if get_option('bench')
  subdir('bench')
endif
