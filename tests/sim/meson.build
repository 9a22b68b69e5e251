moat_sim = executable('moat-sim', files('main.c'), dependencies: [sim])
test('sim/seeds', moat_sim, timeout: 300, suite: 'sim')
moat_cluster = executable('moat-cluster', files('cluster.c'), dependencies: [sim])
test('sim/cluster-seeds', moat_cluster, timeout: 300, suite: 'sim')
test('sim/cluster-outbound', moat_cluster, timeout: 300, suite: 'unsanitized',
  args: ['--seeds', '15', '--set', 'outbound_ppm=1000000', '--set', 'mixed_ppm=0'])
moat_switch = executable('moat-switch', files(
  'switch/checks.c',
  'switch/clients.c',
  'switch/damage.c',
  'switch/host.c',
  'switch/life.c',
  'switch/main.c',
  'switch/net.c',
  'switch/operator.c',
  'switch/run.c',
), dependencies: [sim, sim_etcd, folders['switch/engine']], override_options: sim_options)
test('sim/switch-seeds', moat_switch, timeout: 300, suite: 'sim')
# A member with a damaged database loses power while the takeover creates its WAL.
test('sim/switch-empty-wal', moat_switch, args: ['--once', '--seed', '672', '--seeds', '1'], suite: 'sim')
test('sim/switch-crashes', moat_switch, args: ['--crashes', '--once', '--seeds', '1'], timeout: 300,
  suite: 'unsanitized')
moat_reconcile = executable('moat-reconcile', files(
  'reconcile/checks.c',
  'reconcile/main.c',
  'reconcile/operator.c',
  'reconcile/pod.c',
  'reconcile/reports.c',
  'reconcile/run.c',
), dependencies: [sim, folders['server/reconcile']], override_options: sim_options)
test('sim/reconcile', moat_reconcile, timeout: 300, suite: 'sim')
