lib = static_library(folder.underscorify(), files(
  'cluster.c',
  'common.c',
  'flags.c',
  'init.c',
  'progress.c',
  'settings.c',
), kwargs: folder_options)
