foreach name : [
  'bootstrap',
  'datadir',
  'identity',
  'ids',
  'install',
  'recover',
  'recover_reports',
  'resident',
  'restore',
  'volume',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['server/run'], folders['server/datadir'], cmocka]),
    kwargs: tap)
endforeach
