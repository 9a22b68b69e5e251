foreach name : [
  'quota',
  'report',
  'target',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['access/probe'], cmocka]),
    kwargs: tap)
endforeach
