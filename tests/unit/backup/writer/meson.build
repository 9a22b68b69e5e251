test(folder / 'meta_fetch',
  executable('test_meta_fetch', 'meta_fetch.c',
    dependencies: [fixtures['etcd/client'], folders['backup/writer'], cmocka],
    link_args: ['-Wl,--wrap=free']),
  kwargs: tap)
