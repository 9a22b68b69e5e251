foreach name : [
  'link',
  'retry',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['ssh/client'], cmocka]),
    kwargs: tap)
endforeach
