lib = static_library(folder.underscorify(), files(
  'live_keys.c',
  'pairs.c',
), kwargs: folder_options)
