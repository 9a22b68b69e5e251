lib = static_library(folder.underscorify(), files(
  'format.c',
  'gzip.c',
  'logger.c',
  'output.c',
  'rotate.c',
  'rotated.c',
), kwargs: folder_options)
