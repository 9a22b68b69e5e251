lib = static_library(folder.underscorify(), files(
  'apply.c',
  'plan.c',
), kwargs: folder_options)
