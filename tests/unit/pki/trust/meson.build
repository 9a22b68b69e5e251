foreach name : [
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['pki/trust'], cmocka]),
    kwargs: tap)
endforeach
