test(folder / 'service',
  executable('test_service', 'service.c', dependencies: [folders['setup/service'], cmocka]),
  kwargs: tap)
