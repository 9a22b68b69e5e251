foreach name : [
  'cert_text',
  'pem_file',
  'rule',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['pki/doctor'], folders['core/diag'], openssl, cmocka]),
    kwargs: tap)
endforeach
