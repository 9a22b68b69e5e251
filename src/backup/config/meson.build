lib = static_library(folder.underscorify(), files(
  'config.c',
  'create.c',
  'neighbors.c',
  'parse.c',
  'service.c',
  'settings.c',
  'target.c',
), kwargs: folder_options)
