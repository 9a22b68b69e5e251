foreach name : [
  'age',
  'age_key',
  'sign',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['core/age'], cmocka]),
    kwargs: tap)
endforeach
