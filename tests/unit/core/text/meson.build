foreach name : [
  'gotext',
  'json_lex',
  'shell_quote',
  'url',
  'utf8',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['core/text'], cmocka]),
    kwargs: tap)
endforeach
