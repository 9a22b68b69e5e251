foreach name : [
  'checkpoint',
  'compact',
  'delete',
  'hash',
  'hot_prefixes',
  'index',
  'interval_tree',
  'kv',
  'load',
  'map_storage',
  'range',
  'range_sort',
  'stored_row',
  'usage',
  'watch',
  'write_buffer',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['db/mvcc'], folders['db/mvcc'], sim_disk, cmocka]),
    kwargs: tap)
endforeach
