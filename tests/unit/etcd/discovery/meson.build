foreach name : [
  'records',
  'registrants',
  'registry',
  'service_url',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['etcd/discovery'], cmocka]),
    kwargs: tap)
endforeach
