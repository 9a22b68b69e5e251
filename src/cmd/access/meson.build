lib = static_library(folder.underscorify(), files(
  'connect.c',
  'graph.c',
  'input.c',
  'json.c',
  'ssh.c',
  'test.c',
  'who_can.c',
), kwargs: folder_options)
