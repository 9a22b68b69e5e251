lib = static_library(folder.underscorify(), files(
  'bundle.c',
  'install.c',
  'issuer.c',
  'recovery_key.c',
  'route.c',
  'route_files.c',
  'sealed.c',
), kwargs: folder_options)
