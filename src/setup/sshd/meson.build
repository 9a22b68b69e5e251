lib = static_library(folder.underscorify(), files(
  'decide.c',
  'files.c',
  'listener.c',
  'policy.c',
  'settings.c',
  'sshd.c',
  'trial.c',
  'user.c',
), kwargs: folder_options)
