lib = static_library(folder.underscorify(), files(
  'header.c',
  'log.c',
  'manifest.c',
  'marker.c',
  'name.c',
  'object.c',
), kwargs: folder_options)
