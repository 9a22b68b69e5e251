foreach name : [
  'reader',
  'record',
  'tail',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['server/audit'], cmocka]),
    kwargs: tap)
endforeach

test(folder / 'log',
  executable('test_log', 'log.c',
    dependencies: [fixtures['db/state'], folders['server/audit'], sim_disk, cmocka]),
  kwargs: tap)
