lib = static_library(folder.underscorify(), files(
  'changes.c',
  'history.c',
  'image.c',
  'image_write.c',
  'key_rows.c',
  'lease_set.c',
  'reader.c',
  'scratch.c',
  'source.c',
), kwargs: folder_options)
