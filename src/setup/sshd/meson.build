lib = static_library(folder.underscorify(), files(
  'files.c',
  'listener.c',
  'policy.c',
  'settings.c',
  'sshd.c',
  'trial.c',
  'user.c',
), kwargs: folder_options)
