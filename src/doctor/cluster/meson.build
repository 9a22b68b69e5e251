lib = static_library(folder.underscorify(), files(
  'answers.c',
  'handshake.c',
  'membership.c',
  'metric.c',
  'questions.c',
  'survey.c',
  'target.c',
), kwargs: folder_options)
