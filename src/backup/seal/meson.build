lib = static_library(folder.underscorify(), files(
  'key_file.c',
  'keys.c',
  'stream.c',
), kwargs: folder_options)
