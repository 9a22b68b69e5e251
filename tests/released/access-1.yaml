# Every key and notation of the access file that 0.3.0 accepts.
users:
  root: {may: [root]}
  web1: &web {read: &config ['/config/*'], write: ['/web/*', '/motd']}
  web2: {<<: *web, audit: true}
  backup: {read: '*', may: [snapshot, compact, inspect]}
  batch:
    read: [*config, {key: '/star*'}, {prefix: {hex: '6162ff'}}, {from: '/m', to: '/n'}, {from: 'z'}]
    write-only: ['/jobs/*']
    limits: {keys: unlimited, writes: 5/s, enforce: true}
  ann:
    ssh:
      account: tun
      key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBIoMSrI/kj8AEcY3U5q4QY9r/RQLLJuhaEp9gjkBDJf
      reach: ['db:5432', '[fd00::1]:*', 'unix:/run/db.sock', 'tun/localhost:8002']
      listen: [8001]
  nobody: {}
limits:
  default:
    {bytes: 10M, keys: 1000, writes: 50/s, reads: 500/s, write-bytes: 10K/s, watches: 30, connections: 20, leases: 10}
  enforce: true
tenants: true
audit: true
hub:
  grants: [{endpoint: 'db.example.com:5432', to: 'account:tun'}]
  owners: [{endpoint: 'tun/localhost:*', to: 'account:tun'}]
  publish: ['tun/unix:/run/tun/*.sock']
  pool: ['tun/localhost:8003']
  reserve: ['localhost:2379']
  limits: [{to: 'account:tun', bandwidth: 10M, channels: 64, endpoints: 4, sessions: 4}]
tests:
  - {user: [web1, web2], can: ['write /web/a', {read: {prefix: '/config/'}}]}
  - {user: batch, cannot: ['read /jobs/*', snapshot]}
  - {user: ann, can: ['reach db:5432', 'listen 8001']}
  - {only: [root, web1, web2], can: 'write /web/*'}
  - {fits: 2G, retention: 1h}
