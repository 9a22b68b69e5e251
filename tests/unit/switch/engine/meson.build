test(folder / 'report',
  executable('test_report', 'decode.c', dependencies: [folders['switch/raftpb'], cmocka]),
  kwargs: tap)
