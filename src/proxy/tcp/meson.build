lib = static_library(folder.underscorify(), files(
  'balance.c',
  'gateway.c',
  'run.c',
), kwargs: folder_options)
