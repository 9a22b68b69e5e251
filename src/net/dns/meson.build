lib = static_library(folder.underscorify(), files(
  'dns.c',
  'srv.c',
  'sshfp.c',
  'verify_host.c',
), kwargs: folder_options)
