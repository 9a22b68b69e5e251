foreach name : [
  'plan',
  'summary',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['backup/catalog'], folders['backup/catalog'], cmocka]),
    kwargs: tap)
endforeach
