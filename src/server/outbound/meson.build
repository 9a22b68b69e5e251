lib = static_library(folder.underscorify(), files(
  'streams.c',
  'targets.c',
), kwargs: folder_options)
