lib = static_library(folder.underscorify(), files(
  'age.c',
  'age_header.c',
  'age_key.c',
  'bech32.c',
  'identity_file.c',
  'primitives.c',
  'sign.c',
), kwargs: folder_options)
