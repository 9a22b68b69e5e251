lib = static_library(folder.underscorify(), files(
  'life.c',
), kwargs: folder_options)
