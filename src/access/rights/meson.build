lib = static_library(folder.underscorify(), files(
  'holders.c',
  'key_set.c',
  'key_text.c',
  'model.c',
  'proof.c',
  'question.c',
  'quota.c',
), kwargs: folder_options)
