lib = static_library(folder.underscorify(), files(
  'address.c',
  'gotext.c',
  'json_lex.c',
  'shell_quote.c',
  'url.c',
  'utf8.c',
), kwargs: folder_options)
