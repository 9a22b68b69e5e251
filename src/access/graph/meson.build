lib = static_library(folder.underscorify(), files(
  'graph.c',
  'picture.c',
), kwargs: folder_options)
