lib = static_library(folder.underscorify(), files(
  'endpoint.c',
  'get.c',
  'pool.c',
  'request.c',
), kwargs: folder_options)
