foreach name : [
  'cli',
  'command',
  'completion',
  'environment',
  'flags',
  'help',
  'input',
  'progress',
  'screen',
  'table',
  'time_arg',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['core/cli'], cmocka]),
    kwargs: tap)
endforeach
