foreach name : [
  'monitor',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['ssh/privsep'], cmocka]),
    kwargs: tap)
endforeach
