needs = [sim_etcd_wal, cmocka]
rig = static_library('fixture_switch_wal', 'rig.c', dependencies: needs)
foreach name : [
  'open',
  'write',
]
  test(folder / name,
    executable('test_' + name, name + '.c', link_with: rig, dependencies: needs),
    timeout: 120, kwargs: tap)
endforeach
