pages = [man_dir / 'moat.1.md', man_dir / 'moat-hub.8.md']
foreach command : ['access', 'audit', 'backup', 'ctl', 'doctor', 'gateway', 'grpc-proxy', 'import', 'init',
                   'invite', 'join', 'leave', 'pki', 'probe', 'recover', 'relay', 'share', 'status',
                   'tunnel', 'verify']
  pages += man_dir / 'moat-@0@.1.md'.format(command)
endforeach

foreach name : [
  'command_table',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [all_folders, cmocka]),
    args: name == 'command_table' ? pages : [],
    kwargs: tap)
endforeach
