foreach name : [
  'keys',
  'login',
  'record',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['etcd/rpc/caller'], fixtures['server/v3'], folders['server/run'], nghttp2,
                     sim_disk, cmocka]),
    kwargs: tap)
endforeach
