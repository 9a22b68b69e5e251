lib = static_library(folder.underscorify(), files(
  'apply.c',
  'ending.c',
  'engine.c',
  'links.c',
  'peers.c',
  'report.c',
  'status.c',
  'takeover.c',
), kwargs: folder_options)
