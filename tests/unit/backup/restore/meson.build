foreach name : [
  'image',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['backup/store'], folders['backup/restore'], cmocka]),
    kwargs: tap)
endforeach
