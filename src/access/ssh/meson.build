lib = static_library(folder.underscorify(), files(
  'address.c',
  'answer.c',
  'decide.c',
  'directory.c',
  'generate.c',
  'hub_policy.c',
  'review.c',
  'rights.c',
), kwargs: folder_options)
