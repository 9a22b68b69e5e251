lib = static_library(folder.underscorify(), files(
  'configs.c',
  'enrolment.c',
  'hub.c',
  'machine.c',
  'programs.c',
  'server.c',
  'service.c',
  'settings.c',
  'ssh.c',
  'stranger.c',
  'units.c',
), kwargs: folder_options)
