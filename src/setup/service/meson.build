lib = static_library(folder.underscorify(), files(
  'child.c',
  'sandbox.c',
  'service.c',
  'systemd.c',
  'tool.c',
  'worker.c',
  'worker_ssh.c',
), kwargs: folder_options)
