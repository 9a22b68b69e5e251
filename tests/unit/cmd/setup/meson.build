foreach name : [
  'host',
  'plan',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [all_folders, cmocka]),
    kwargs: tap)
endforeach
