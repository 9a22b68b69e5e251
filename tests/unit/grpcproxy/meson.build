foreach name : ['cache', 'namespace']
  test('grpcproxy/' + name,
    executable('test_grpcproxy_' + name, files(name + '.c'), dependencies: [grpcproxy, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
