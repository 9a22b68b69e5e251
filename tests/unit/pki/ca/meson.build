foreach name : [
  'ca',
  'create',
  'event',
  'issue',
  'lint',
  'merge',
  'names',
  'revoke',
  'rotate',
  'rules',
  'ssh',
  'verify',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['pki/ca'], cmocka]),
    kwargs: tap)
endforeach
