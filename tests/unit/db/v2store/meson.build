foreach name : [
  'listing',
  'request',
  'rows',
  'store',
  'text',
  'wait',
  'write',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['db/v2store'], folders['db/v2store'], cmocka]),
    kwargs: tap)
endforeach
