quick_seal = static_library('quick_seal', 'quick_seal.c', dependencies: [folders['pki/ca'], cmocka])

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
    executable('test_' + name, name + '.c', link_whole: quick_seal,
      dependencies: [folders['pki/ca'], cmocka]),
    kwargs: tap)
endforeach
