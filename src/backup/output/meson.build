lib = static_library(folder.underscorify(), files(
  'restore_dirs.c',
  'restore_file.c',
), kwargs: folder_options)
