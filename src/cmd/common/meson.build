lib = static_library(folder.underscorify(), files(
  'cmd.c',
  'complete.c',
  'ctl_hint.c',
), kwargs: folder_options)
