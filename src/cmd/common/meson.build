lib = static_library(folder.underscorify(), files(
  'cmd.c',
  'complete.c',
), kwargs: folder_options)
