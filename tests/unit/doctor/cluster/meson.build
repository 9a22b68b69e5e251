foreach name : [
  'answers',
  'conditions',
  'metric',
  'words',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['doctor/cluster'], cmocka]),
    kwargs: tap)
endforeach
