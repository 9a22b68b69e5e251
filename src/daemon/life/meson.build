lib = static_library(folder.underscorify(), files(
  'signals.c',
), kwargs: folder_options)
