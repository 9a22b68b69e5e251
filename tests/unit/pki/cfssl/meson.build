foreach name : [
  'cfssl',
  'doc',
  'handlers',
  'policy',
  'report',
  'request',
  'sign',
  'whitelist',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['pki/cfssl'], cmocka]),
    args: name == 'cfssl' ? [man_dir / 'moat-cfssl.1.md'] : [],
    kwargs: tap)
endforeach
