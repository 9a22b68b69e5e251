foreach name : ['complete', 'import', 'table']
  test('cmd/' + name,
    executable('test_cmd_' + name, files(name + '.c'), dependencies: [cmd, cmocka]),
    args: name == 'table' ? files('../../../man/moat.1.scd', '../../../man/moat-hub.8.scd', '../../../man/moat-pki.1.scd',
      '../../../man/moat-gateway.1.scd', '../../../man/moat-grpc-proxy.1.scd',
      '../../../man/moat-relay.1.scd', '../../../man/moat-tunnel.1.scd') : [],
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
