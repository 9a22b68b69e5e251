lib = static_library(folder.underscorify(), files(
  'bucket.c',
  'directory.c',
  'location.c',
  'prefetch.c',
  'store.c',
), kwargs: folder_options)
