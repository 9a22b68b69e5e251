foreach name : [
  'client',
  'conn',
  'connector',
  'discover',
  'foreign',
  'load',
  'message',
  'outbound_route',
  'secure',
  'session',
  'status',
  'v2',
  'watch',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['etcd/client'], fixtures['net/tls'], folders['etcd/client'], threads, cmocka]),
    kwargs: tap)
endforeach
