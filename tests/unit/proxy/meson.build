foreach name : ['balance', 'headers', 'lineup']
  test('proxy/' + name,
    executable('test_proxy_' + name, files(name + '.c'), dependencies: [proxy, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
