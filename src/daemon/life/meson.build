lib = static_library(folder.underscorify(), files(
  'daemon.c',
), kwargs: folder_options)
