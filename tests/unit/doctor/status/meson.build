foreach name : [
  'chart',
  'html',
  'page',
  'series',
  'verdict',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['doctor/status'], cmocka]),
    kwargs: tap)
endforeach
