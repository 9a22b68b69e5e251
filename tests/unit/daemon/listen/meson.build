foreach name : [
  'auto_tls',
  'tls_config',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [all_folders, cmocka]),
    kwargs: tap)
endforeach
