lib = static_library(folder.underscorify(), files(
  'auto_tls.c',
  'cert_warnings.c',
  'crl_file.c',
  'deferred.c',
  'kept_cert.c',
  'listeners.c',
  'mixed_port.c',
  'peer_san.c',
  'tls_config.c',
  'tls_errors.c',
  'tls_rescan.c',
), kwargs: folder_options)
