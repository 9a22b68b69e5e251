foreach name : [
  'balance',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['proxy/tcp'], cmocka]),
    kwargs: tap)
endforeach
