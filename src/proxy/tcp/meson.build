lib = static_library(folder.underscorify(), files(
  'balance.c',
  'check.c',
  'gateway.c',
  'run.c',
), kwargs: folder_options)
