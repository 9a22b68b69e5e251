client_lib = static_library('client', files(
  'client.c', 'conn.c', 'connector.c', 'discover.c', 'endpoint.c', 'exchange.c', 'foreign.c', 'loop.c', 'message.c',
  'page.c', 'session.c', 'status.c', 'v2.c', 'v2_json.c', 'v2_keys.c', 'v2_members.c', 'via.c', 'watch.c',
), include_directories: src, dependencies: [io, tls, http, wire])
client = declare_dependency(link_with: client_lib, include_directories: src,
                            dependencies: [io, tls, http, wire])
