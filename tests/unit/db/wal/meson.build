foreach name : [
  'append',
  'crash',
  'cursor',
  'damage',
  'format',
  'offset_index',
  'read',
  'recover',
  'segment',
  'spares',
  'tail',
  'terms',
  'wal',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['db/wal'], folders['db/wal'], folders['core/os'], sim_disk, cmocka]),
    timeout: 120, kwargs: tap)
endforeach
