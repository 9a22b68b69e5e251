lib = static_library(folder.underscorify(), files(
  'password.c',
  'range_set.c',
  'simple_token.c',
), kwargs: folder_options)
