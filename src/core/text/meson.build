lib = static_library(folder.underscorify(), files(
  'address.c',
  'edit_distance.c',
  'gotext.c',
  'host_url.c',
  'json_lex.c',
  'json_write.c',
  'percent.c',
  'shell_quote.c',
  'url.c',
  'url_split.c',
  'utf8.c',
  'yaml.c',
), kwargs: folder_options)
