lib = static_library(folder.underscorify(), files(
  'cache.c',
  'checkpoint.c',
  'database.c',
  'datadir.c',
  'inspect.c',
  'lock_out.c',
  'paths.c',
  'snap_read.c',
  'snap_write.c',
  'source.c',
  'voters.c',
), kwargs: folder_options)
