lib = static_library(folder.underscorify(), files(
  'metric.c',
), kwargs: folder_options)
