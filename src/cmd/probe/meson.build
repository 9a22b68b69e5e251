lib = static_library(folder.underscorify(), files(
  'etcd.c',
  'probe.c',
  'ssh.c',
), kwargs: folder_options)
