foreach name : [
  'message',
  'request',
  'token',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders[folder], cmocka]),
    kwargs: tap)
endforeach
