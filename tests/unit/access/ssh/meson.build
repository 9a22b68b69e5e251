foreach name : [
  'address',
  'answer',
  'public_key',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['access/ssh'], cmocka]),
    kwargs: tap)
endforeach
