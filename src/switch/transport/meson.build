lib = static_library(folder.underscorify(), files(
  'call.c',
  'comparison.c',
  'decoder.c',
  'download.c',
  'leases.c',
  'post.c',
  'rafthttp.c',
  'request.c',
  'routes.c',
  'streams.c',
), kwargs: folder_options)
