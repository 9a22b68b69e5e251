lib = static_library(folder.underscorify(), files(
  'connection.c',
  'directory.c',
  'origins.c',
  'policy.c',
  'resolve.c',
  'settings.c',
), kwargs: folder_options)
