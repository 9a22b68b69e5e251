member_lab = static_library('test_member_lab', files('group.c', 'lab.c'), dependencies: [sim, cmocka])

foreach name : ['address', 'ask', 'background', 'compactor', 'compare', 'conflict', 'forward', 'level', 'lineage', 'member', 'propose', 'publish', 'read', 'runs', 'serving', 'unmarked', 'v2', 'voters', 'waiting']
  test('member/' + name,
    executable('test_member_' + name, files(name + '.c'), link_with: member_lab,
      dependencies: [sim, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
