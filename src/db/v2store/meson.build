lib = static_library(folder.underscorify(), files(
  'error.c',
  'event.c',
  'listing.c',
  'path.c',
  'request.c',
  'rows.c',
  'store.c',
  'text.c',
  'tree.c',
  'wait.c',
  'write.c',
), kwargs: folder_options)
