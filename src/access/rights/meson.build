lib = static_library(folder.underscorify(), files(
  'key_set.c',
  'key_text.c',
  'model.c',
  'question.c',
), kwargs: folder_options)
