foreach name : [
  'name',
  'probe',
  'report',
  'tls',
  'trust',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['pki/doctor'], folders['pki/doctor'], openssl, cmocka]),
    kwargs: tap)
endforeach
