foreach name : [
  'places',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['setup/profile'], cmocka]),
    kwargs: tap)
endforeach
