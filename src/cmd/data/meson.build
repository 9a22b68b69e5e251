lib = static_library(folder.underscorify(), files(
  'backup.c',
  'etcdutl.c',
  'import.c',
  'import_live.c',
  'import_v2.c',
  'recover.c',
  'verify.c',
), kwargs: folder_options)
