foreach name : [
  'live_keys',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['backup/compare'], cmocka]),
    kwargs: tap)
endforeach
