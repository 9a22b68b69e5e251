foreach name : [
  'key_file',
  'keys',
  'stream',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['backup/seal'], cmocka]),
    kwargs: tap)
endforeach
