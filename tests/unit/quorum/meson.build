quorum_lab = static_library('test_quorum_lab', files('lab.c'),
  dependencies: [quorum, wal, sim_disk, cmocka])

foreach name : ['configuration', 'driver', 'link', 'membership', 'message', 'quorum', 'read_index', 'receive', 'start', 'tail',
                'traffic']
  test('quorum/' + name,
    executable('test_quorum_' + name, files(name + '.c'), link_with: quorum_lab,
      dependencies: [quorum, wal, sim_disk, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
