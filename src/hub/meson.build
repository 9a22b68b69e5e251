hub_needs = [base, io, http, ssh, sshconf, permit, tunnel, keeper]
hub_lib = static_library('hub', files(
), include_directories: src, dependencies: hub_needs)
hub = declare_dependency(link_with: hub_lib, include_directories: src, dependencies: hub_needs)
