lib = static_library(folder.underscorify(), files(
  'client_invite.c',
  'client_join.c',
  'device.c',
  'exchange.c',
  'inviter.c',
  'join.c',
  'local_hub.c',
  'print.c',
  'rights.c',
  'service.c',
  'share.c',
  'token.c',
), kwargs: folder_options)
