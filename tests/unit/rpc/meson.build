rpc_caller = static_library('test_rpc_caller', files('caller.c'),
  dependencies: [http, base, nghttp2, cmocka])
rpc_lab = static_library('test_rpc_lab', files('gateway_lab.c', 'lab.c'), link_with: rpc_caller,
  dependencies: [rpc, nghttp2, cmocka])

foreach name : ['access', 'admission', 'call', 'client_versions', 'counts', 'credit', 'form', 'gateway', 'gateway_out', 'gateway_socket', 'grpc', 'gzip', 'inbox', 'metadata', 'outbox', 'plain', 'request', 'ring', 'route', 'server']
  test('rpc/' + name,
    executable('test_rpc_' + name, files(name + '.c'), link_with: [rpc_lab, rpc_caller],
      dependencies: [rpc, nghttp2, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
