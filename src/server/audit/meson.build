lib = static_library(folder.underscorify(), files(
  'compare.c',
  'file.c',
  'lines.c',
  'log.c',
  'reader.c',
  'record.c',
  'resume.c',
  'rotated.c',
  'source.c',
  'tail.c',
), kwargs: folder_options)
