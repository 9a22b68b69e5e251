lib = static_library(folder.underscorify(), files(
  'digest.c',
  'doubt.c',
  'envelope.c',
  'from_etcd.c',
  'release.c',
  'to_etcd.c',
  'v2.c',
), kwargs: folder_options)
