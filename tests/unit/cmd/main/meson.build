pages = [man_dir / 'moat.1.scd', man_dir / 'moat-hub.8.scd']
foreach command : ['access', 'audit', 'backup', 'ctl', 'doctor', 'gateway', 'grpc-proxy', 'import', 'init',
                   'invite', 'join', 'leave', 'pki', 'probe', 'recover', 'relay', 'share', 'tunnel', 'verify']
  pages += man_dir / 'moat-@0@.1.scd'.format(command)
endforeach

foreach name : [
  'command_table',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [all_folders, man_options, cmocka]),
    args: name == 'command_table' ? pages : [],
    kwargs: tap)
endforeach
