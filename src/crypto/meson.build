crypto_lib = static_library('crypto', files('ca_overlap.c',
  'digest.c', 'jwt.c', 'jwt_key.c', 'paths.c', 'pem_text.c', 'x509.c'), include_directories: src,
                         dependencies: [openssl, jansson])
crypto = declare_dependency(link_with: crypto_lib, include_directories: src,
                         dependencies: [base, openssl, jansson])
