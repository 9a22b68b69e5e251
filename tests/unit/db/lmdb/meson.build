foreach name : [
  'cached',
  'compact',
  'dbfile',
  'differential',
  'ended',
  'image',
  'map',
  'open',
  'pages',
  'punch_holes',
  'rc',
  'readers',
  'reserve',
  'row',
  'store',
  'value_cache',
  'verify',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['db/lmdb'], folders['db/lmdb'], lmdb, cmocka]),
    timeout: 120, kwargs: tap)
endforeach
