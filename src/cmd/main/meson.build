lib = static_library(folder.underscorify(), files(
  'commands.c',
  'table.c',
), kwargs: folder_options)
