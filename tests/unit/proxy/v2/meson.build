foreach name : [
  'headers',
  'member_urls',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [all_folders, cmocka]),
    kwargs: tap)
endforeach
