lib = static_library(folder.underscorify(), files(
  'auth.c',
  'ctl2.c',
  'health.c',
  'help.c',
  'keys.c',
  'line.c',
  'member.c',
  'print.c',
  'table.c',
  'watch.c',
), kwargs: folder_options)
