foreach name : [
  'srv',
  'verify_host',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['net/io'], folders['net/dns'], cmocka]),
    timeout: 240, kwargs: tap)
endforeach
