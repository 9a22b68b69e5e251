lib = static_library(folder.underscorify(), files(
  'report.c',
), kwargs: folder_options)
