foreach name : [
  'account',
  'atomic_file',
  'chain_log',
  'clock',
  'dir_names',
  'disk',
  'lock',
  'notify',
  'process',
  'random',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['net/io'], folders['net/io'], cmocka]),
    timeout: 240, kwargs: tap)
endforeach
