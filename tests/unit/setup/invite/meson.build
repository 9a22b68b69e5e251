foreach name : [
  'authority',
  'message',
  'request',
  'token',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['setup/invite'], cmocka]),
    kwargs: tap)
endforeach
