foreach name : [
  'audit',
  'penalty',
  'preauth',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['ssh/hub'], cmocka]),
    kwargs: tap)
endforeach
