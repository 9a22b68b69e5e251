lib = static_library(folder.underscorify(), files(
  'decode.c',
  'encode.c',
), kwargs: folder_options)
