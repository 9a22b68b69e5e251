foreach name : ['follower', 'leader']
  test(folder / name,
    executable('test_' + name, name + '.c', dependencies: [sim_etcd, cmocka]),
    kwargs: tap)
endforeach
