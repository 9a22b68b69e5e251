lib = static_library(folder.underscorify(), files(
  'check.c',
  'login.c',
  'watch.c',
), kwargs: folder_options)
