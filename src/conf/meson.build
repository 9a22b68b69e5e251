conf_lib = static_library('conf', files(
  'args.c',
  'auth_token.c',
  'cluster.c',
  'conf.c',
  'gates.c',
  'help.c',
  'names.c',
  'resolve.c',
  'rotation.c',
  'security.c',
  'source.c',
  'table.c',
  'url.c',
  'v2.c',
  'value.c',
  'yaml.c',
), include_directories: src, dependencies: [base, yaml])
conf = declare_dependency(link_with: conf_lib, include_directories: src, dependencies: [base, yaml])
