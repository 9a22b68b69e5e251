lib = static_library(folder.underscorify(), files(
  'accounts.c',
  'authority.c',
  'ca_remains.c',
  'cluster_file.c',
  'custody.c',
  'forwarding.c',
  'grant.c',
  'issuers.c',
  'lost_ca.c',
  'refound.c',
  'rotation_file.c',
), kwargs: folder_options)
