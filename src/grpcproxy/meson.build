grpcproxy_lib = static_library('grpcproxy', files(
  'answer.c', 'ask.c', 'cache.c', 'caller.c', 'feed.c', 'grpcproxy.c', 'keep_alive.c', 'namespace.c',
  'relay.c', 'resolver.c', 'routes.c', 'uplink.c', 'watch.c',
), include_directories: src, dependencies: [client, rpc])
grpcproxy = declare_dependency(link_with: grpcproxy_lib, include_directories: src,
                               dependencies: [client, rpc])
