foreach name : [
  'directory',
  'location',
  'prefetch',
  'store',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['backup/store'], folders['backup/store'], cmocka]),
    kwargs: tap)
endforeach
