foreach name : [
  'age',
  'age_key',
  'key_file',
  'keys',
  'sign',
  'stream',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['backup/seal'], cmocka]),
    kwargs: tap)
endforeach
