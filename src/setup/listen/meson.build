lib = static_library(folder.underscorify(), files(
  'forwarder.c',
), kwargs: folder_options)
