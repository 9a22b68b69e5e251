discovery_lib = static_library('discovery', files(
  'discovery.c', 'link.c', 'records.c', 'registry.c', 'roster.c', 'search.c', 'v2.c', 'v3.c',
), include_directories: src)
discovery = declare_dependency(link_with: discovery_lib, include_directories: src,
                               dependencies: [base, conf, io, tls, client])
