foreach name : [
  'reader',
  'record',
  'tail',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['server/audit'], cmocka]),
    kwargs: tap)
endforeach
