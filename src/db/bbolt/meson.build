lib = static_library(folder.underscorify(), files(
  'reader.c',
  'writer.c',
), kwargs: folder_options)
