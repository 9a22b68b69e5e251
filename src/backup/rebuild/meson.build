lib = static_library(folder.underscorify(), files(
  'data.c',
  'rebuild.c',
  'search.c',
), kwargs: folder_options)
