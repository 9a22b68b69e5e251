lib = static_library(folder.underscorify(), files(
  'follow.c',
  'import.c',
  'live_rows.c',
  'member_json.c',
  'rows.c',
  'status.c',
  'stream.c',
), kwargs: folder_options)
