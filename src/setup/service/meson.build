lib = static_library(folder.underscorify(), files(
  'child.c',
  'service.c',
  'systemd.c',
  'tool.c',
), kwargs: folder_options)
