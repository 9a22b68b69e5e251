foreach name : [
  'hello',
  'identity',
  'peers',
  'receiver',
  'removal',
  'sender',
  'snapshot_recv',
  'sniff',
  'sparse_part',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['server/peer'], folders['server/peer'], openssl, sim_disk, cmocka]),
    timeout: 240, kwargs: tap)
endforeach
