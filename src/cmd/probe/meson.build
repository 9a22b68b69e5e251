lib = static_library(folder.underscorify(), files(
  'etcd.c',
  'probe.c',
), kwargs: folder_options)
