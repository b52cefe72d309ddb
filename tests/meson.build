# One doctest binary per library; main() is shared. Tests whose files name their helpers alike are
# compiled one by one.
one_by_one = ['unity=off']
doctest_main = static_library('doctest_main', 'doctest_main.cc', include_directories: root_inc,
  dependencies: doctest_dep)
test_dep = declare_dependency(link_with: doctest_main, include_directories: root_inc,
  dependencies: doctest_dep)
golden_folder = static_library('golden_folder', 'golden/default_folder.cc',
  include_directories: root_inc,
  cpp_args: ['-DWEFT_GOLDEN_DEFAULT="' + meson.current_source_dir() / 'golden' + '"'])
golden_folder_dep = declare_dependency(link_with: golden_folder, include_directories: root_inc)
subdir('unit')
subdir('golden')
if get_option('fuzz')
  subdir('fuzz')
endif
if get_option('bench')
  subdir('bench')
endif
