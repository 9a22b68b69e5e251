foreach name : [
  'dir',
  'leave',
  'move',
]
  test(folder / name,
    executable('test_' + name, name + '.c', dependencies: [folders[folder], cmocka]),
    kwargs: tap)
endforeach
