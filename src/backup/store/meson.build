lib = static_library(folder.underscorify(), files(
  'bucket.c',
  'directory.c',
  'prefetch.c',
  'store.c',
  'target.c',
), kwargs: folder_options)
