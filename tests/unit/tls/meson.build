tls_lab = static_library('test_tls_lab', files('lab.c'), dependencies: [tls, cmocka])
foreach name : ['certificate', 'ciphers', 'clients', 'ends', 'failure', 'files', 'layer', 'names', 'pairs', 'tls', 'verify']
  test('tls/' + name,
    executable('test_tls_' + name, files(name + '.c'), link_with: tls_lab,
      dependencies: [tls, openssl, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
