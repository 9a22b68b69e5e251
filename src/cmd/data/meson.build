lib = static_library(folder.underscorify(), files(
  'etcdutl.c',
  'import.c',
  'recover.c',
  'recover_owner.c',
  'verify.c',
), kwargs: folder_options)
