authz_lib = static_library('authz', files('password.c', 'range_set.c', 'simple_token.c'),
                           include_directories: src, dependencies: [base, crypto, crypt])
authz = declare_dependency(link_with: authz_lib, include_directories: src,
                           dependencies: [base, env, crypto, crypt])
