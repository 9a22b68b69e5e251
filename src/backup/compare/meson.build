lib = static_library(folder.underscorify(), files(
  'caller.c',
  'live_keys.c',
  'pairs.c',
), kwargs: folder_options)
