# These tests run many seeds to count rare events. Only make soak runs them under sanitizers.
many_seeds = ['cluster', 'cluster_admission', 'cluster_damage', 'cluster_election', 'cluster_level',
              'limits_model', 'world']

foreach name : [
  'auth_model',
  'calm',
  'checker',
  'client',
  'cluster',
  'cluster_admission',
  'cluster_damage',
  'cluster_election',
  'cluster_level',
  'cluster_trouble',
  'disk',
  'lazy',
  'limits_model',
  'majority',
  'model',
  'odds',
  'promises',
  'rights',
  'roster',
  'rounds',
  'schedule',
  'tcp',
  'v2_model',
  'watchers',
  'workers',
  'world',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['db/state'], raft, sim, cmocka]),
    timeout: 120, suite: name in many_seeds ? 'unsanitized' : '', kwargs: tap)
endforeach

scenario = static_library('sim_scenario', 'scenario.c', dependencies: [sim, cmocka])
foreach name : ['cluster_ahead', 'cluster_disks', 'cluster_leases', 'cluster_links', 'cluster_placement',
                'cluster_layouts', 'cluster_outbound']
  test(folder / name,
    executable('test_' + name, name + '.c', link_with: scenario,
      dependencies: [folders['server/audit'], sim, cmocka]),
    timeout: 300, suite: name == 'cluster_ahead' ? '' : 'unsanitized', kwargs: tap)
endforeach
