peer_lab = static_library('test_peer_lab', files('lab.c'), dependencies: [peer, sim, cmocka])

foreach name : ['fetch', 'fork', 'hello', 'identity', 'inlet', 'outlet', 'peers', 'removal', 'tally']
  test('peer/' + name,
    executable('test_peer_' + name, files(name + '.c'), link_with: peer_lab,
      dependencies: [peer, sim, openssl, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], timeout: 240)
endforeach
