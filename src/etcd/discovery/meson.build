lib = static_library(folder.underscorify(), files(
  'discovery.c',
  'peer_route.c',
  'records.c',
  'registrants.c',
  'registry.c',
  'search.c',
  'service_url.c',
  'v2.c',
  'v3.c',
), kwargs: folder_options)
