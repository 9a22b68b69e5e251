foreach name : [
  'liveness',
  'log_limit',
  'metrics',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['core/env'], cmocka]),
    kwargs: tap)
endforeach
