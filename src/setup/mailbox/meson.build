lib = static_library(folder.underscorify(), files(
  'first_contact.c',
  'identity.c',
  'message.c',
  'newcomer.c',
  'request.c',
  'token.c',
), kwargs: folder_options)
