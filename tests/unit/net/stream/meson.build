foreach name : [
  'outbound_message',
  'proxy_connect',
  'socks',
  'splice',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['net/stream'], cmocka]),
    kwargs: tap)
endforeach
