foreach name : [
  'announce',
  'join',
  'jwt_load',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [all_folders, threads, cmocka]),
    kwargs: tap)
endforeach
