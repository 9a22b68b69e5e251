# Run by tests/differential/run, which brings the servers.
executable('differential', files(
    'callers.c', 'canonical.c', 'client.c', 'execute.c', 'fields.c', 'generate.c', 'generate_auth.c',
    'generate_kv.c', 'hits.c', 'json_client.c', 'judge.c', 'main.c', 'program.c', 'rules.c',
    'servers.c', 'shrink.c', 'watches.c',
  ), dependencies: [folders['wire'], nghttp2])
