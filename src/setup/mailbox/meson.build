lib = static_library(folder.underscorify(), files(
  'greeting.c',
  'identity.c',
  'message.c',
  'newcomer.c',
  'request.c',
  'token.c',
), kwargs: folder_options)
