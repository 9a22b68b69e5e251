lib = static_library(folder.underscorify(), files(
  'append.c',
  'log.c',
  'open.c',
  'record.c',
  'segment.c',
  'write.c',
), kwargs: folder_options)
