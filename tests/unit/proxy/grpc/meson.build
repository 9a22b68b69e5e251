foreach name : [
  'cache',
  'namespace',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['proxy/grpc'], cmocka]),
    kwargs: tap)
endforeach
