foreach name : [
  'known_hosts',
  'lines',
  'public_key',
  'server',
  'wrappers',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['ssh/config'], cmocka]),
    kwargs: tap)
endforeach
