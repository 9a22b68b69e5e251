foreach name : [
  'reach',
  'login',
]
  test('permit/' + name,
    executable('test_permit_' + name, files(name + '.c'), dependencies: [permit, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
