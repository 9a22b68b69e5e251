lib = static_library(folder.underscorify(), files(
  'commands.c',
  'init.c',
  'join.c',
  'leave.c',
  'recover.c',
  'restore.c',
  'tunnels.c',
), kwargs: folder_options)
