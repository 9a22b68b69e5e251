lib = static_library(folder.underscorify(), files(
  'forwarder.c',
  'health.c',
), kwargs: folder_options)
