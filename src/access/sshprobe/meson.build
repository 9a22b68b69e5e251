lib = static_library(folder.underscorify(), files(
  'advice.c',
  'connection.c',
  'forwards.c',
  'sessions.c',
  'sshprobe.c',
  'targets.c',
), kwargs: folder_options)
