state_lab = static_library('test_state_lab', files('lab.c'), dependencies: [state, sim_disk, cmocka])

foreach name : ['alarm', 'auth', 'auth_judge', 'auth_table', 'check', 'downgrade', 'entry', 'flush',
                'lease', 'leases', 'lessor', 'level', 'members', 'meta', 'pending', 'plan', 'reply',
                'report', 'state', 'txn', 'v2', 'work']
  test('state/' + name,
    executable('test_state_' + name, files(name + '.c'), link_with: state_lab,
      dependencies: [state, sim_disk, cmocka],
      link_args: name == 'check' ? ['-Wl,--wrap=memcmp'] : []), # counts comparisons
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
