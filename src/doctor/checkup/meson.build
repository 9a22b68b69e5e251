lib = static_library(folder.underscorify(), files(
  'brief.c',
  'brief_run.c',
  'checkup.c',
), kwargs: folder_options)
