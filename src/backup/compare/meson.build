lib = static_library(folder.underscorify(), files(
  'live_keys.c',
  'pairs.c',
  'servers.c',
), kwargs: folder_options)
