foreach name : [
  'announce',
  'join',
  'jwt_load',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['server/run'], threads, cmocka]),
    kwargs: tap)
endforeach
