lab = static_library('test_http_lab', files('asker.c', 'lab.c', 'peer.c'),
  dependencies: [http, base, nghttp2, cmocka])

foreach name : ['abuse', 'authority', 'behalf', 'client', 'conn', 'date', 'h1', 'h1_client', 'h1_parse', 'h1_send',
                'h1_socket', 'h2', 'h2_alive', 'h2_client', 'h2_head', 'h2_send', 'sniff', 'stream', 'ws_frame']
  test('http/' + name,
    executable('test_http_' + name, files(name + '.c'), link_with: lab,
      dependencies: [http, base, nghttp2, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
