lib = static_library(folder.underscorify(), files(
  'bucket.c',
), kwargs: folder_options)
