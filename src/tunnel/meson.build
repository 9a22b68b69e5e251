tunnel_needs = [base, env, io, ssh, sshconf]
tunnel_lib = static_library('tunnel', files(
  'direct.c',
  'egress.c',
  'link.c',
  'splice.c',
  'url.c',
), include_directories: src, dependencies: tunnel_needs)
tunnel = declare_dependency(link_with: tunnel_lib, include_directories: src, dependencies: tunnel_needs)
