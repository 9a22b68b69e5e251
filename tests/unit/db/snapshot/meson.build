foreach name : [
  'follow',
  'import',
  'member_json',
  'rows',
  'status',
  'stream',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['db/snapshot'], folders['db/snapshot'], sim_disk, cmocka]),
    kwargs: tap)
endforeach
