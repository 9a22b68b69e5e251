foreach name : [
  'endpoints',
  'places',
  'profile',
  'renewal_check',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['setup/profile'], cmocka]),
    kwargs: tap)
endforeach
