foreach name : [
  'endpoint',
  'get',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['net/fetch'], cmocka]),
    kwargs: tap)
endforeach
