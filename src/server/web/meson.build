lib = static_library(folder.underscorify(), files(
  'condition_metrics.c',
  'guard.c',
  'health.c',
  'link_health.c',
  'metrics.c',
  'routes.c',
), kwargs: folder_options)
