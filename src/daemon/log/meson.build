lib = static_library(folder.underscorify(), files(
  'gzip.c',
  'logger.c',
  'rotate.c',
  'rotated.c',
), kwargs: folder_options)
