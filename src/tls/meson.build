tls_lib = static_library('tls', files('certificate.c', 'ciphers.c', 'ends.c', 'failure.c', 'files.c', 'layer.c', 'names.c', 'own.c', 'pairs.c', 'sessions.c', 'tls.c', 'verify.c'), include_directories: src,
  dependencies: [base, env, crypto, doctor, openssl])
tls = declare_dependency(link_with: tls_lib, include_directories: src,
                         dependencies: [base, env, crypto, doctor, openssl])
