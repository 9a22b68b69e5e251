lib = static_library(folder.underscorify(), files(
  'age.c',
  'age_header.c',
  'age_key.c',
  'bech32.c',
  'key_file.c',
  'keys.c',
  'primitives.c',
  'sign.c',
  'stream.c',
), kwargs: folder_options)
