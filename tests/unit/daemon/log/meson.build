foreach name : [
  'gzip',
  'logger',
  'rotate',
  'rotated',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['server/run'], all_folders, zlib, cmocka]),
    kwargs: tap)
endforeach
