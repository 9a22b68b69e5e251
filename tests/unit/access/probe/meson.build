foreach name : [
  'report',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['access/probe'], cmocka]),
    kwargs: tap)
endforeach
