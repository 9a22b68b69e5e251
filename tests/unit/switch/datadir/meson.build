test(folder / 'datadir',
  executable('test_datadir', 'datadir.c',
    dependencies: [folders[folder], folders['net/io'], sim_etcd_wal, cmocka]),
  timeout: 300, kwargs: tap)
