hub_needs = [base, io, http, ssh, sshconf, permit, authority, tunnel, keeper]
hub_lib = static_library('hub', files(
  'audit.c',
  'penalty.c',
), include_directories: src, dependencies: hub_needs)
hub = declare_dependency(link_with: hub_lib, include_directories: src, dependencies: hub_needs)
