lib = static_library(folder.underscorify(), files(
  'account.c',
  'account_job.c',
  'output.c',
  'separate.c',
  'setup.c',
), kwargs: folder_options)
