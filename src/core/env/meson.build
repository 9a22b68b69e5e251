lib = static_library(folder.underscorify(), files(
  'liveness.c',
  'log_limit.c',
  'metrics.c',
), kwargs: folder_options)
