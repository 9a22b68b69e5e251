foreach name : [
  'certificate',
  'ciphers',
  'clients',
  'expiry',
  'failure',
  'files',
  'layer',
  'names',
  'pairs',
  'tls',
  'verify',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['net/tls'], folders['net/tls'], openssl, threads, cmocka]),
    kwargs: tap)
endforeach
