foreach name : [
  'health',
  'link_health',
  'metrics',
  'routes',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['etcd/rpc/caller'], fixtures['server/v3'], folders['server/run'], nghttp2,
                     sim_disk, cmocka, version_define]),
    kwargs: tap)
endforeach
