"""npm's node-etcd, a client of the v2 API: the checks are in node/v2.js."""

from setting import node_checks, v2_flags

node_checks("node_etcd", "node-etcd", "v2.js", flags=v2_flags)
