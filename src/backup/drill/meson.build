lib = static_library(folder.underscorify(), files(
  'check.c',
  'drill.c',
  'load.c',
), kwargs: folder_options)
