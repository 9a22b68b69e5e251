lib = static_library(folder.underscorify(), files(
  'records.c',
  'request.c',
  'store.c',
), kwargs: folder_options)
