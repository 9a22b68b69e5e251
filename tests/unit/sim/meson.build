foreach name : [
  'auth_model', 'calm', 'client', 'cluster', 'cluster_admission', 'cluster_level', 'cluster_trouble', 'disk', 'judge', 'lazy', 'majority', 'model', 'promises', 'rights', 'roster', 'rounds', 'schedule', 'v2_model', 'watchers',
  'workers',
  'world',
]
  test('sim/' + name,
    executable('test_sim_' + name, files(name + '.c'),
      dependencies: name in ['disk', 'workers'] ? [sim_disk, cmocka] : [sim, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], timeout: 120)
endforeach
