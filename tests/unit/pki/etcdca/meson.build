foreach name : [
  'depot',
  'etcdca',
  'passphrase',
  'tar',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['pki/etcdca'], cmocka]),
    args: name == 'etcdca' ? [man_dir / 'moat-etcd-ca.1.md'] : [],
    kwargs: tap)
endforeach
