lib = static_library(folder.underscorify(), files(
  'backup.c',
  'import_live.c',
  'import_v2.c',
), kwargs: folder_options)
