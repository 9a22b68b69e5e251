lib = static_library(folder.underscorify(), files(
  'audit.c',
  'common.c',
  'compare.c',
  'filter.c',
  'show.c',
  'verify.c',
), kwargs: folder_options)
