foreach name : [
  'crash',
  'cursor',
  'damage',
  'format',
  'offset_index',
  'read',
  'recover',
  'segment',
  'tail',
  'terms',
  'wal',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['db/wal'], folders['db/wal'], sim_disk, cmocka]),
    timeout: 120, kwargs: tap)
endforeach
