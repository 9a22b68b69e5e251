test(folder / 'decoder',
  executable('test_decoder', 'decoder.c', dependencies: [folders['switch/transport'], cmocka]),
  kwargs: tap)
