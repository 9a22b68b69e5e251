foreach name : [
  'credentials',
  'endpoint',
  'profile',
  'settings',
  'sigv4',
  'xml',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['backup/s3'], folders['backup/s3'], cmocka]),
    kwargs: tap)
endforeach
