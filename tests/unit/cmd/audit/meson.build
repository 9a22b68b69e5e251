foreach name : [
  'filter',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['cmd/audit'], cmocka]),
    kwargs: tap)
endforeach
