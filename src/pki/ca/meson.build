lib = static_library(folder.underscorify(), files(
  'ca.c',
  'create.c',
  'event.c',
  'files.c',
  'issue.c',
  'lint.c',
  'names.c',
  'revoke.c',
  'rotate.c',
  'rules.c',
  'ssh.c',
  'verify.c',
), kwargs: folder_options)
