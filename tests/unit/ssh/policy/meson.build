foreach name : [
  'login',
  'reach',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['ssh/policy'], cmocka]),
    kwargs: tap)
endforeach
