http_lib = static_library('http', files(
  'authority.c', 'behalf.c', 'client.c', 'conn.c', 'date.c', 'h1.c', 'h1_client.c', 'h1_parse.c', 'h1_send.c', 'h1_socket.c',
  'h2.c', 'h2_alive.c', 'h2_client.c', 'h2_head.c', 'h2_idle_reset.c', 'h2_send.c', 'sniff.c', 'stream.c', 'ws_frame.c',
), include_directories: src, dependencies: [crypto, env, base, nghttp2])
http = declare_dependency(link_with: http_lib, include_directories: src,
                          dependencies: [crypto, env, base, nghttp2])
