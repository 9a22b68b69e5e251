foreach name : [
  'host',
  'install',
  'plan',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['setup/node'], cmocka]),
    kwargs: tap)
endforeach
