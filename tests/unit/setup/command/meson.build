test(folder / 'setup',
  executable('test_setup', 'setup.c', dependencies: [folders['setup/command'], cmocka]),
  kwargs: tap)
