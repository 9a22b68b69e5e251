lib = static_library(folder.underscorify(), files(
  'director.c',
  'headers.c',
  'member_urls.c',
  'proxy.c',
  'refresh.c',
  'request.c',
  'run.c',
  'stats.c',
), kwargs: folder_options)
