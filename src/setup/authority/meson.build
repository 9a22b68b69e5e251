lib = static_library(folder.underscorify(), files(
  'accounts.c',
  'authority.c',
  'cluster_file.c',
  'forwarding.c',
  'grant.c',
  'issuers.c',
  'lost_ca.c',
  'member_url.c',
  'recovery_input.c',
  'restore_ca.c',
  'rotation_file.c',
  'trust_update.c',
), kwargs: folder_options)
