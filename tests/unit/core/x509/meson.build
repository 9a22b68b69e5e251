foreach name : [
  'cert',
  'chain',
  'crl',
  'extensions',
  'key',
  'member',
  'pkcs12',
  'request',
  'seal',
  'serial',
  'template',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['core/x509'], openssl, cmocka]),
    kwargs: tap)
endforeach
