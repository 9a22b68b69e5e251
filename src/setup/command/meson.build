lib = static_library(folder.underscorify(), files(
  'account.c',
  'output.c',
  'setup.c',
), kwargs: folder_options)
