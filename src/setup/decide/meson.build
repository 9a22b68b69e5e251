lib = static_library(folder.underscorify(), files(
  'dir.c',
  'leave.c',
  'move.c',
), kwargs: folder_options)
