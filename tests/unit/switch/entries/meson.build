test(folder / 'entries',
  executable('test_entries', 'entries.c', dependencies: [fixtures['db/state'], folders[folder]]),
  kwargs: tap)
