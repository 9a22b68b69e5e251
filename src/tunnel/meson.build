tunnel_needs = [base, env, wire, io, ssh, sshconf, cli]
tunnel_lib = static_library('tunnel', files(
  'agent.c',
  'bastion.c',
  'direct.c',
  'egress.c',
  'keyring.c',
  'link.c',
  'pin.c',
  'forwarding.c',
  'passage.c',
  'program.c',
  'relay.c',
  'report.c',
  'socks.c',
  'splice.c',
  'status.c',
  'tunnel.c',
  'trust.c',
  'trust_update.c',
  'url.c',
  'user.c',
), include_directories: src, dependencies: tunnel_needs)
tunnel = declare_dependency(link_with: tunnel_lib, include_directories: src, dependencies: tunnel_needs)
