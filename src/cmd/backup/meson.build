lib = static_library(folder.underscorify(), files(
  'bytes.c',
  'cluster.c',
  'common.c',
  'drill.c',
  'flags.c',
  'init.c',
  'log.c',
  'progress.c',
  'service.c',
  'settings.c',
  'undo.c',
  'undo_report.c',
), kwargs: folder_options)
