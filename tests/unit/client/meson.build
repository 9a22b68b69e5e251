client_peer = static_library('test_client_peer', files('peer.c'),
  dependencies: [base, wire, nghttp2, cmocka])

foreach name : ['client', 'conn', 'connector', 'discover', 'endpoint', 'foreign', 'loop', 'message',
                'page', 'secure', 'session', 'status', 'v2', 'watch']
  test('client/' + name,
    executable('test_client_' + name, files(name + '.c'), link_with: [client_peer, tls_lab],
      dependencies: [client, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
