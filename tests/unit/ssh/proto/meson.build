foreach name : [
  'alive',
  'cert',
  'channel',
  'kex',
  'key',
  'krl',
  'nagle',
  'pattern',
  'private',
  'rights',
  'session',
  'share',
  'sign',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['ssh/proto'], openssl, cmocka, version_define]),
    kwargs: tap)
endforeach
