foreach name : [
  'digest',
  'jwt',
  'jwt_key',
  'key_memory',
  'pem_text',
  'x509',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['core/crypto'], openssl, cmocka]),
    kwargs: tap)
endforeach
