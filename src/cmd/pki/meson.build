lib = static_library(folder.underscorify(), files(
  'check.c',
  'export.c',
  'issue.c',
  'pki.c',
  'revoke.c',
  'rotate.c',
  'show.c',
  'ssh.c',
), kwargs: folder_options)
