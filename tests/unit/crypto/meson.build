foreach name : ['digest', 'jwt', 'jwt_key', 'pem_text', 'x509']
  test('crypto/' + name,
    executable('test_crypto_' + name, files(name + '.c'), dependencies: [crypto, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
