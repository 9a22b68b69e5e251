lib = static_library(folder.underscorify(), files(
  'cli.c',
  'command.c',
  'completion.c',
  'environment.c',
  'flags.c',
  'help.c',
  'input.c',
  'password.c',
  'prompt.c',
  'screen.c',
  'table.c',
  'time_arg.c',
), kwargs: folder_options)
