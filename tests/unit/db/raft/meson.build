foreach name : [
  'configuration',
  'consensus',
  'driver',
  'election',
  'entry_cache',
  'membership',
  'message',
  'progress',
  'read_index',
  'receive',
  'start',
  'traffic',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['db/raft'], folders['db/raft'], sim_disk, cmocka]),
    kwargs: tap)
endforeach
