lib = static_library(folder.underscorify(), files(
  'meta_fetch.c',
  'reporter.c',
), kwargs: folder_options)
