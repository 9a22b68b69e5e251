foreach name : [
  'binary_size',
  'diagram',
  'edit_distance',
  'encoding',
  'fields',
  'gotext',
  'host_pattern',
  'host_url',
  'json_lex',
  'json_write',
  'percent',
  'shell_quote',
  'time_span',
  'url',
  'url_split',
  'utf8',
  'yaml',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['core/text'], cmocka]),
    kwargs: tap)
endforeach
