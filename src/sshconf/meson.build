sshconf_needs = [base, crypto, ssh]
sshconf_lib = static_library('sshconf', files(
  'files.c',
  'lines.c',
), include_directories: src, dependencies: sshconf_needs)
sshconf = declare_dependency(link_with: sshconf_lib, include_directories: src, dependencies: sshconf_needs)
