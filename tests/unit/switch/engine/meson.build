test(folder / 'report',
  executable('test_report', 'report.c', dependencies: [folders['switch/engine'], cmocka]),
  kwargs: tap)
