rpc_lib = static_library('rpc', files(
  'access.c', 'admission.c', 'call.c', 'client_versions.c', 'counts.c', 'credit.c', 'gateway.c', 'gateway_out.c', 'form.c', 'grpc.c',
  'gzip.c', 'inbox.c', 'media_type.c', 'metadata.c', 'outbox.c', 'plain.c', 'request.c', 'route.c', 'server.c',
), include_directories: src, dependencies: [zlib])
rpc = declare_dependency(link_with: rpc_lib, include_directories: src,
                         dependencies: [base, env, wire, http, zlib])
