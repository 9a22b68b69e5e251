ssh_needs = [base, env, crypto, pki, openssl]
ssh_lib = static_library('ssh', files(
  'algorithms.c',
  'cert.c',
  'channel.c',
  'client.c',
  'exchange.c',
  'flow.c',
  'kex.c',
  'key.c',
  'krl.c',
  'mlkem.c',
  'packet.c',
  'pattern.c',
  'place.c',
  'request.c',
  'send.c',
  'server.c',
  'session.c',
  'sign.c',
), include_directories: src, dependencies: ssh_needs)
ssh = declare_dependency(link_with: ssh_lib, include_directories: src, dependencies: ssh_needs)
