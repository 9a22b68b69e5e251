test(folder / 'resolve',
  executable('test_resolve', 'resolve.c', dependencies: [folders['setup/connect'], cmocka]),
  kwargs: tap)
