lib = static_library(folder.underscorify(), files(
  'apply.c',
  'connect.c',
  'export.c',
  'graph.c',
  'input.c',
  'json.c',
  'plan.c',
  'proposal.c',
  'ssh.c',
  'test.c',
  'who_can.c',
), kwargs: folder_options)
