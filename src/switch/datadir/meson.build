lib = static_library(folder.underscorify(), files(
  'checkpoint.c',
  'snap_write.c',
), kwargs: folder_options)
