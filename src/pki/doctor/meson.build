lib = static_library(folder.underscorify(), files(
  'cert_rules.c',
  'dial.c',
  'issued.c',
  'name.c',
  'probe.c',
  'report.c',
  'rotation.c',
  'tls.c',
  'trust.c',
), kwargs: folder_options)
