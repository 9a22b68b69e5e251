foreach name : [
  'daemon',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['daemon/life'], cmocka]),
    kwargs: tap)
endforeach
