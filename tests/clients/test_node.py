"""npm's etcd3, in node: the checks are in node/checks.js."""

from setting import node_checks

node_checks("node", "etcd3", "checks.js")
