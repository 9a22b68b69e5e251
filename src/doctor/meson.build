doctor_lib = static_library('doctor', files(
  'cert_rules.c', 'file.c', 'file_rules.c', 'name.c', 'probe.c', 'report.c', 'rule.c', 'show.c', 'tls.c', 'trust.c',
  'usable.c',
), include_directories: src, dependencies: [base, env, wire, crypto, openssl])
doctor = declare_dependency(link_with: doctor_lib, include_directories: src,
                            dependencies: [base, env, wire, crypto, openssl])
