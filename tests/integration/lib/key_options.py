"""Options for authorized_keys from well-known tunnel recipes."""

LOCKED = ("command=\"echo 'Port forwarding only'; exit\",no-agent-forwarding,no-pty,no-user-rc,"
          "no-X11-forwarding,permitopen=\"%s:2379\"")
RESTRICTED = "restrict,command=\"echo 'ssh command restricted by authorized_keys'\",port-forwarding,%s"
REMOTE_ONLY = ["GatewayPorts no", "AllowTcpForwarding remote"]
NOWHERE = 'permitopen="255.255.255.255:9"'
