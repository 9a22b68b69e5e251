# Access policy of the moat-hub service; see POLICY in moat-hub(8). The hub reloads this file when
# it changes. Commented settings are examples.

# Limits for each key.
limits:
  - {sessions: 16, channels: 1024, memory: 128M}

# Let all keys of an account connect to a tunnel endpoint.
#grants:
#  - {endpoint: 'moat-tunnel/localhost:8001', to: 'account:moat-tunnel'}

# Make a tunnel endpoint a real port on this machine. By default, it exists only inside the hub.
#publish: ['moat-tunnel/localhost:8001']

# No key may listen on these addresses, which belong to services on this machine.
reserve: ['localhost:22', 'localhost:2379', 'localhost:2380']
