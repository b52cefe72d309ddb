# What stands beside the programs on a bare host: unit, options file, man pages, completion, examples.
prefix = get_option('prefix')
man_dir = prefix / get_option('mandir')
data_dir = prefix / get_option('datadir')
example_dir = data_dir / 'doc' / 'weft' / 'examples'

configure_file(input: 'systemd/weaver.service', output: 'weaver.service', capture: true,
  command: ['sed', 's|/usr/local/bin/weave|' + prefix / get_option('bindir') / 'weave|', '@INPUT@'],
  install_dir: prefix / 'lib' / 'systemd' / 'system')
install_data('systemd/tmpfiles.conf', rename: 'weft.conf', install_dir: prefix / 'lib' / 'tmpfiles.d')
install_data('systemd/sysusers.conf', rename: 'weft.conf', install_dir: prefix / 'lib' / 'sysusers.d')
install_data('systemd/10-weave.conflist', 'systemd/network-manager.conf', install_dir: example_dir)
install_data('monitoring/alerts.yaml', 'monitoring/dashboard.json', install_dir: example_dir)
meson.add_install_script('systemd/install-options')

custom_target('man-pages', command: [files('man/make'), '@OUTDIR@'],
  output: ['weaver.8', 'weave-cni.8', 'weave.1', 'weaver.conf.5'],
  depend_files: files('man/roff.py', 'systemd/weaver.conf', '../../docs/cni.md',
                      '../../docs/reference/cli.md', '../../docs/reference/weaver.md'),
  install: true,
  install_dir: [man_dir / 'man8', man_dir / 'man8', man_dir / 'man1', man_dir / 'man5'])
foreach name : ['weave-net.8', 'weave-ipam.8']
  install_symlink(name, pointing_to: 'weave-cni.8', install_dir: man_dir / 'man8')
endforeach

foreach shell, place : {'bash': ['weave', 'bash-completion/completions'],
                        'zsh': ['_weave', 'zsh/site-functions'],
                        'fish': ['weave.fish', 'fish/vendor_completions.d']}
  custom_target('completion-' + shell, command: [weave_exe, 'completion', shell], capture: true,
    output: place[0], install: true, install_dir: data_dir / place[1])
endforeach
