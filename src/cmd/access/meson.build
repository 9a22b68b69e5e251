lib = static_library(folder.underscorify(), files(
  'connect.c',
  'input.c',
  'json.c',
  'test.c',
  'who_can.c',
), kwargs: folder_options)
