foreach name : [
  'table',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [all_folders, cmocka]),
    args: name == 'table' ? files(man_dir / 'moat.1.scd', man_dir / 'moat-hub.8.scd', man_dir / 'moat-pki.1.scd', man_dir / 'moat-gateway.1.scd', man_dir / 'moat-grpc-proxy.1.scd', man_dir / 'moat-relay.1.scd', man_dir / 'moat-tunnel.1.scd') : [],
    kwargs: tap)
endforeach
