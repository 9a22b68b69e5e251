foreach name : [
  'reader',
  'writer',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['db/bbolt'], cmocka]),
    kwargs: tap)
endforeach
