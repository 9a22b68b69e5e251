lib = static_library(folder.underscorify(), files(
  'bundle.c',
  'install.c',
  'recovery_key.c',
), kwargs: folder_options)
