lib = static_library(folder.underscorify(), files(
  'message.c',
), kwargs: folder_options)
