test(folder / 'decode',
  executable('test_decode', 'decode.c', dependencies: [folders['switch/raftpb'], cmocka]),
  kwargs: tap)
