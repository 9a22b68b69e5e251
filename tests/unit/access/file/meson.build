foreach name : [
  'file',
  'write',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['access/file'], cmocka]),
    kwargs: tap)
endforeach
