sshconf_needs = [base, crypto, ssh]
sshconf_lib = static_library('sshconf', files(
  'client.c',
  'client_keywords.c',
  'client_tokens.c',
  'files.c',
  'forward.c',
  'known_hosts.c',
  'lines.c',
  'switches.c',
), include_directories: src, dependencies: sshconf_needs)
sshconf = declare_dependency(link_with: sshconf_lib, include_directories: src, dependencies: sshconf_needs)
