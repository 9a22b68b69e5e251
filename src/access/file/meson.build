lib = static_library(folder.underscorify(), files(
  'fields.c',
  'file.c',
  'limits.c',
  'report.c',
  'source.c',
  'tests.c',
  'tree.c',
  'users.c',
  'values.c',
  'write.c',
), kwargs: folder_options)
