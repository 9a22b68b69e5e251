lib = static_library(folder.underscorify(), files(
  'configuration.c',
  'consensus.c',
  'driver.c',
  'entry_cache.c',
  'marks.c',
  'membership.c',
  'message.c',
  'progress.c',
  'read_index.c',
  'receive.c',
  'start.c',
  'traffic.c',
), kwargs: folder_options)
