test(folder / 'streams',
  executable('test_streams', 'streams.c',
    dependencies: [folders['server/outbound'], cmocka]),
  kwargs: tap)
