lib = static_library(folder.underscorify(), files(
  'doctor.c',
  'tls.c',
), kwargs: folder_options)
