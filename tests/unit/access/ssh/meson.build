foreach name : [
  'address',
  'answer',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['access/ssh'], cmocka]),
    kwargs: tap)
endforeach
