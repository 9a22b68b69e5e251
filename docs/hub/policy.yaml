# What keys may do beyond their own lines: see moat-hub(8), POLICY.
grants:
  - endpoint: 'tun/localhost:8002' # the blog, from another account
    to: 'key:SHA256:sgQfZPkwMnj/pVuHn1YxczrK303EVAZsJNtOv8QCfto' # tyler@laptop
  - endpoint: 'db.example.com:5432' # without an account: a real service
    to: 'key:SHA256:sR4qE33QY9v4BDDaK/1N+m0OBvmFkNAsn1GRYm9TeNc' # backup

# Tenants may let each other in: ssh -R 8001:localhost:80 tun@hub allow=SHA256:...
owners:
  - {endpoint: 'tun/localhost:*', to: 'account:tun'}

# Real sockets, for programs on the hub's machine.
publish: ['tyler/unix:/home/tyler/*.sock']

# No tenant answers for etcd while it is down.
reserve: ['localhost:2379']

limits:
  - {to: 'account:tun', bandwidth: 10M, channels: 64, endpoints: 4, sessions: 4}
