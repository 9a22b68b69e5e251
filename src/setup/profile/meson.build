lib = static_library(folder.underscorify(), files(
  'places.c',
  'profile.c',
  'settings.c',
  'write.c',
), kwargs: folder_options)
