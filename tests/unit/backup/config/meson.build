foreach name : [
  'config',
  'neighbors',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['backup/config'], cmocka]),
    kwargs: tap)
endforeach
