keeper_needs = [base, io, ssh, sshconf, permit]
keeper_lib = static_library('keeper', files(
), include_directories: src, dependencies: keeper_needs)
keeper = declare_dependency(link_with: keeper_lib, include_directories: src, dependencies: keeper_needs)
