lib = static_library(folder.underscorify(), files(
  'admin.c',
  'etcd.c',
  'identity.c',
  'keys.c',
  'link.c',
  'quota.c',
  'report.c',
  'routes.c',
  'target.c',
), kwargs: folder_options)
