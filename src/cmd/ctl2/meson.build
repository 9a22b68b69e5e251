lib = static_library(folder.underscorify(), files(
  'auth.c',
  'command_table.c',
  'ctl2.c',
  'health.c',
  'help.c',
  'keys.c',
  'line.c',
  'member.c',
  'print.c',
  'v3_hint.c',
  'watch.c',
), kwargs: folder_options)
