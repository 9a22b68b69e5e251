lib = static_library(folder.underscorify(), files(
  'proxy_connect.c',
  'socks.c',
  'splice.c',
), kwargs: folder_options)
