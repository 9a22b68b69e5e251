lib = static_library(folder.underscorify(), files(
  'prune.c',
), kwargs: folder_options)
