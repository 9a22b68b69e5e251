foreach name : [
  'prune',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['backup/catalog'], folders['backup/prune'], cmocka]),
    kwargs: tap)
endforeach
