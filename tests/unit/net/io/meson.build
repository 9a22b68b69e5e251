foreach name : [
  'address',
  'blocking',
  'conn',
  'conn_limit',
  'dial',
  'gather',
  'listener',
  'loop',
  'resolve',
  'share',
  'trim',
  'wait',
  'workers',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['net/io'], folders['net/io'], threads, cmocka]),
    timeout: 240, kwargs: tap)
endforeach
