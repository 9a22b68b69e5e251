lib = static_library(folder.underscorify(), files(
  'outbound_message.c',
  'proxy_connect.c',
  'socks.c',
  'splice.c',
), kwargs: folder_options)
