lib = static_library(folder.underscorify(), files(
  'certificate.c',
  'ciphers.c',
  'expiry.c',
  'failure.c',
  'files.c',
  'layer.c',
  'names.c',
  'own.c',
  'pairs.c',
  'sessions.c',
  'tls.c',
  'verify.c',
), kwargs: folder_options)
