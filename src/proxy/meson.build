proxy_dependencies = [base, wire, io, tls, http, rpc, tunnel, client]
proxy_lib = static_library('proxy', files(
  'backend.c', 'balance.c', 'director.c', 'errand.c', 'headers.c', 'lineup.c', 'proxy.c', 'scout.c',
  'stats.c', 'tcp_gateway.c',
), include_directories: src, dependencies: proxy_dependencies)
proxy = declare_dependency(link_with: proxy_lib, include_directories: src,
                           dependencies: proxy_dependencies)
