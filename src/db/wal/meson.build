lib = static_library(folder.underscorify(), files(
  'batch.c',
  'cursor.c',
  'damage.c',
  'format.c',
  'offset_index.c',
  'owner.c',
  'read.c',
  'recover.c',
  'segment.c',
  'tail.c',
  'terms.c',
  'wal.c',
), kwargs: folder_options)
