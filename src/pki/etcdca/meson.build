lib = static_library(folder.underscorify(), files(
  'depot.c',
  'etcdca.c',
  'passphrase.c',
  'tar.c',
), kwargs: folder_options)
