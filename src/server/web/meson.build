lib = static_library(folder.underscorify(), files(
  'guard.c',
  'health.c',
  'metrics.c',
  'routes.c',
), kwargs: folder_options)
