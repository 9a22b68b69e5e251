lib = static_library(folder.underscorify(), files(
  'check.c',
  'load.c',
), kwargs: folder_options)
