lib = static_library(folder.underscorify(), files(
  'config.c',
  'neighbors.c',
  'parse.c',
  'service.c',
  'settings.c',
  'target.c',
), kwargs: folder_options)
