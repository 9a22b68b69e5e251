lib = static_library(folder.underscorify(), files(
  'commands.c',
  'init.c',
  'join.c',
  'join_again.c',
  'join_user.c',
), kwargs: folder_options)
