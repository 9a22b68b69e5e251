foreach name : [
  'password',
  'range_set',
  'simple_token',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['db/authz'], cmocka]),
    kwargs: tap)
endforeach
