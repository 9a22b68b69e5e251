foreach name : [
  'steps',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['access/cluster'], cmocka]),
    kwargs: tap)
endforeach
