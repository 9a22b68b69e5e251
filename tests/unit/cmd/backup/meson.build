foreach name : [
  'progress',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['cmd/backup'], cmocka]),
    kwargs: tap)
endforeach
