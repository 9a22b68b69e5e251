lib = static_library(folder.underscorify(), files(
  'connect.c',
), kwargs: folder_options)
