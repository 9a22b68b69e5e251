foreach name : [
  'gzip',
  'logger',
  'rotate',
  'rotated',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['server/run'], folders['daemon/log'], zlib, cmocka]),
    kwargs: tap)
endforeach
