lib = static_library(folder.underscorify(), files(
  'machine.c',
), kwargs: folder_options)
