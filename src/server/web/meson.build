lib = static_library(folder.underscorify(), files(
  'health.c',
  'metrics.c',
  'routes.c',
), kwargs: folder_options)
