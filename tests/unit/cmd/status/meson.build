foreach name : [
  'chart',
  'html',
  'page',
  'series',
  'verdict',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['cmd/status'], cmocka]),
    kwargs: tap)
endforeach
