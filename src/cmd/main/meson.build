lib = static_library(folder.underscorify(), files(
  'command_table.c',
  'commands.c',
  'version.c',
), kwargs: folder_options)
