foreach name : [
  'audit',
  'lobby',
  'penalty',
]
  test('hub/' + name,
    executable('test_hub_' + name, files(name + '.c'), dependencies: [hub, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
