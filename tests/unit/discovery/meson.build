foreach name : ['link', 'records', 'registry', 'roster']
  test('discovery/' + name,
    executable('test_discovery_' + name, files(name + '.c'), dependencies: [discovery, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
