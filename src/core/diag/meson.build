lib = static_library(folder.underscorify(), files(
  'cert_text.c',
  'pem_file.c',
  'pem_load.c',
  'pem_rules.c',
  'rule.c',
), kwargs: folder_options)
