foreach name : [
  'edit',
  'origin',
  'review',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['etcd/conf'], folders['etcd/review'], cmocka]),
    kwargs: tap)
endforeach
