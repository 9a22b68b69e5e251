lib = static_library(folder.underscorify(), files(
  'log_limit.c',
  'metrics.c',
), kwargs: folder_options)
