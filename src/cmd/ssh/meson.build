lib = static_library(folder.underscorify(), files(
  'doctor_ssh.c',
  'hub.c',
  'hub_audit.c',
  'hub_query.c',
  'relay.c',
  'tunnel.c',
), kwargs: folder_options)
