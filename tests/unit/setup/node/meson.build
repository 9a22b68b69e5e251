foreach name : [
  'host',
  'plan',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['setup/node'], cmocka]),
    kwargs: tap)
endforeach
