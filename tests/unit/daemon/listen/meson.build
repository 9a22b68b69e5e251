foreach name : [
  'auto_tls',
  'tls_config',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['daemon/listen'], cmocka]),
    kwargs: tap)
endforeach
