permit_needs = [base, ssh, sshconf, yaml]
permit_lib = static_library('permit', files(
), include_directories: src, dependencies: permit_needs)
permit = declare_dependency(link_with: permit_lib, include_directories: src, dependencies: permit_needs)
