lib = static_library(folder.underscorify(), files(
  'bootstrap.c',
  'gateway.c',
  'grpc_proxy.c',
  'server.c',
), kwargs: folder_options)
