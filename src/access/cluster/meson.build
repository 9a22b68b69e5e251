lib = static_library(folder.underscorify(), files(
  'execute.c',
  'export.c',
  'guard.c',
  'limits.c',
  'pipeline.c',
  'read.c',
  'replay.c',
  'state.c',
  'steps.c',
  'target.c',
), kwargs: folder_options)
