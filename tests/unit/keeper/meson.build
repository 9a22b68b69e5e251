foreach name : [
  'keeper',
]
  test('keeper/' + name,
    executable('test_keeper_' + name, files(name + '.c'), dependencies: [keeper, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
