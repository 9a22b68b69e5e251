# One test program for each source file: tests/unit/<folder>/<name>.c. Each folder's list stands in
# a file of its own beside this one; a program links only what its folder may use.
foreach folder : ['base', 'env', 'wire', 'doctor', 'conf', 'authz', 'kv', 'v2', 'store', 'bbolt', 'state', 'wal',
                  'quorum', 'member', 'io', 'crypto', 'pki', 'ssh', 'authority', 'snapshot', 'tls', 'peer', 'http', 'rpc', 'api',
                  'sshconf', 'permit', 'tunnel', 'keeper', 'hub', 'client', 'proxy', 'discovery', 'sim', 'grpcproxy', 'cli', 'cfssl', 'etcdca', 'ctl', 'app', 'cmd']
  subdir(folder)
endforeach
