lib = static_library(folder.underscorify(), files(
  'account.c',
  'atomic_file.c',
  'chain_log.c',
  'clock.c',
  'disk.c',
  'journal.c',
  'notify.c',
  'nss.c',
  'process.c',
  'random.c',
  'route.c',
  'time_zone.c',
), kwargs: folder_options)
