lib = static_library(folder.underscorify(), files(
  'attend.c',
  'check.c',
  'cluster.c',
  'export.c',
  'invitations.c',
  'invite.c',
  'issue.c',
  'pki.c',
  'revoke.c',
  'rotate.c',
  'show.c',
  'ssh.c',
), kwargs: folder_options)
