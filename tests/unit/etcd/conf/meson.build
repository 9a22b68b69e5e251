foreach name : [
  'args',
  'auth_token',
  'durations',
  'gates',
  'help',
  'resolve',
  'rotation',
  'security',
  'table',
  'value',
  'yaml',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['etcd/conf'], folders['etcd/conf'], cmocka, version_define]),
    args: name == 'table' ? files('flags-3.4.txt', 'flags-3.5.txt', 'flags-3.6.txt', 'flags-3.7.txt') : [],
    workdir: meson.current_build_dir(),
    kwargs: tap)
endforeach
