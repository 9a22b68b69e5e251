lib = static_library(folder.underscorify(), files(
  'tls.c',
), kwargs: folder_options)
