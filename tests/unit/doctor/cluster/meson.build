foreach name : [
  'answers',
  'conditions',
  'metric',
  'outbound',
  'words',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['doctor/cluster'], cmocka]),
    kwargs: tap)
endforeach
