foreach name : [
  'link',
  'records',
  'registrants',
  'registry',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['etcd/discovery'], cmocka]),
    kwargs: tap)
endforeach
