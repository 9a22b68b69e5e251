v2_lab = static_library('test_v2_lab', files('lab.c'), dependencies: [v2, cmocka])

foreach name : ['listing', 'request', 'rows', 'store', 'text', 'wait', 'write']
  test('v2/' + name,
    executable('test_v2_' + name, files(name + '.c'), link_with: v2_lab, dependencies: [v2, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
