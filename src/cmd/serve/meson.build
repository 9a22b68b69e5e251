lib = static_library(folder.underscorify(), files(
  'gateway.c',
  'grpc_proxy.c',
  'server.c',
), kwargs: folder_options)
