lib = static_library(folder.underscorify(), files(
  'copy.c',
  'endpoints.c',
  'follow.c',
  'local_ports.c',
  'places.c',
  'profile.c',
  'renew.c',
  'renew_all.c',
  'renewal_check.c',
  'settings.c',
  'write.c',
), kwargs: folder_options)
