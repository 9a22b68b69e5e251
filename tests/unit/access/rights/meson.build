foreach name : [
  'key_set',
  'key_text',
  'proof',
  'question',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['access/rights'], cmocka]),
    kwargs: tap)
endforeach
