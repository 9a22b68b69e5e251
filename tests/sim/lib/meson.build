sim_include = include_directories('../..') # its headers are included as "sim/lib/NAME.h"

# Sanitizer builds are otherwise unoptimized, but tests spend much of their time here.
sim_options = get_option('b_sanitize') == 'none' ? [] : ['optimization=1']

# The simulated disk and threads are a library of their own, so that the tests of low folders can use them.
needs = [folders['core/env'], declare_dependency(include_directories: sim_include)]
lib = static_library('sim_disk', 'disk.c', 'image.c', 'workers.c', dependencies: needs,
  override_options: sim_options)
sim_disk = declare_dependency(link_with: lib, dependencies: needs)

needs = [sim_disk, folders['switch/wal']]
lib = static_library('sim_etcd_wal', 'etcd_wal.c', dependencies: needs)
sim_etcd_wal = declare_dependency(link_with: lib, dependencies: needs)

needs = [sim_disk, folders['db/member'], folders['server/life'], raft]
lib = static_library('sim', files(
  'auth_model.c',
  'bit_flip.c',
  'calm.c',
  'checker.c',
  'client.c',
  'cluster.c',
  'cluster_admin.c',
  'cluster_admission.c',
  'cluster_checkpoint.c',
  'cluster_clients.c',
  'cluster_clones.c',
  'cluster_copy.c',
  'cluster_damage.c',
  'cluster_deadlines.c',
  'cluster_degrade.c',
  'cluster_durable.c',
  'cluster_layout.c',
  'cluster_level.c',
  'cluster_life.c',
  'cluster_log.c',
  'cluster_mistakes.c',
  'cluster_net.c',
  'cluster_operator.c',
  'cluster_renewals.c',
  'cluster_restore.c',
  'cluster_run.c',
  'cluster_site.c',
  'cluster_trouble.c',
  'equal.c',
  'lazy.c',
  'limits_model.c',
  'majority.c',
  'model.c',
  'node.c',
  'odds.c',
  'promises.c',
  'rebuild.c',
  'rights.c',
  'roster.c',
  'rounds.c',
  'schedule.c',
  'tcp.c',
  'v2_model.c',
  'watchers.c',
  'world.c',
  'world_clients.c',
  'world_flights.c',
), dependencies: needs, override_options: sim_options)
sim = declare_dependency(link_with: lib, dependencies: needs)

needs = [sim_etcd_wal, folders['switch/raft']]
lib = static_library('sim_etcd', 'etcd.c', 'etcd_peer.c', dependencies: needs, override_options: sim_options)
sim_etcd = declare_dependency(link_with: lib, dependencies: needs)
