test(folder / 'life', executable('test_life', 'life.c', dependencies: [folders[folder], cmocka]),
  kwargs: tap)
