# The simulated disk and threads stand on base and env alone: the log's tests use them.
sim_disk_lib = static_library('sim_disk', files('disk.c', 'image.c', 'workers.c'),
                              include_directories: src)
sim_disk = declare_dependency(link_with: sim_disk_lib, include_directories: src,
                              dependencies: [base, env])

sim_lib = static_library('sim', files('auth_model.c', 'calm.c', 'client.c', 'cluster.c', 'cluster_clients.c',
                                'cluster_admin.c', 'cluster_admission.c', 'cluster_level.c', 'cluster_log.c',
                                'cluster_mistakes.c', 'cluster_net.c', 'cluster_operator.c',
                                'cluster_restore.c', 'cluster_checkpoint.c', 'cluster_copy.c', 'cluster_run.c',
                                'cluster_site.c', 'cluster_trouble.c', 'judge.c', 'lazy.c', 'majority.c',
                                'model.c', 'node.c', 'promises.c', 'rights.c', 'roster.c', 'rounds.c',
                                'schedule.c', 'v2_model.c', 'watchers.c', 'world.c', 'world_clients.c', 'world_flights.c'),
                         include_directories: src)
sim = declare_dependency(link_with: sim_lib, include_directories: src,
                         dependencies: [sim_disk, wire, kv, state, wal, quorum, member])
