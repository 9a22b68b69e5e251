foreach name : [
  'log',
  'name',
  'object',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['backup/format'], cmocka]),
    kwargs: tap)
endforeach
