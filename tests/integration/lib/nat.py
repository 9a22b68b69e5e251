"""A LAN behind a router that masquerades with nftables. hosts.Site creates these; layouts.py has the usage.

The router is a network namespace. Its public side is on the Site's 10.0.0.0/24. Like a home router, it
silently drops every packet that belongs to no mapping, so neither end of a connection receives a reset.
"""

import shlex

from sshlab import Lab

GATEWAY = "10.0.0.100"  # the admin host, which forwards nothing: packets for private addresses end there
RULES = """table ip router {
    chain zone { type filter hook prerouting priority raw; }
    chain ports { type nat hook prerouting priority dstnat; }
    chain input { type filter hook input priority filter; iifname wan drop; }
    chain forward {
        type filter hook forward priority filter
        oifname wan ct state invalid drop
        iifname wan ct state != { established, related } ct status ! dnat drop
    }
    chain out { type nat hook postrouting priority srcnat; oifname wan masquerade; }
}
"""


class Router:
    """The router with this number, counted from 1. Its LAN is the bridge "lan" in its namespace."""

    def __init__(self, lab: Lab, number: int) -> None:
        self.lab = lab
        self.namespace = f"router-{number}"
        self.uplink = f"uplink{number}"
        self.address = f"10.0.0.{200 + number}"
        self._zone = 0
        lab.sh(f"ip netns add {self.namespace} && ip link add {self.uplink} type veth peer name wan "
               f"address 02:00:00:00:02:{number:02x} netns {self.namespace} && "
               f"ip link set {self.uplink} master lan up")
        # By default, Linux creates a mapping again from the middle of a connection, with the same port.
        self.sh(f"ip link add lan address 02:00:00:00:03:{number:02x} type bridge && ip link set lan up && "
                f"ip link set wan up && {self._set_address()} && nft {shlex.quote(RULES)} && "
                "echo 1 >/proc/sys/net/ipv4/ip_forward && "
                "echo 0 >/proc/sys/net/netfilter/nf_conntrack_tcp_loose")

    def sh(self, line: str) -> str:
        """Run a line that must succeed on the router."""
        return self.lab.sh(f"nsenter --net=/run/netns/{self.namespace} sh -c {shlex.quote(line)}")

    def forget_mappings(self) -> None:
        """Open connections go silent, and new ones work. A new conntrack zone starts without entries."""
        self._zone += 1
        self.sh(f"nft 'flush chain ip router zone; add rule ip router zone ct zone set {self._zone}'")

    def change_address(self) -> None:
        """Switch between the router's two public addresses. Open connections go silent."""
        last = int(self.address.rpartition(".")[2])
        self.address = f"10.0.0.{last - 50 if last > 200 else last + 50}"
        self.forget_mappings()
        self.sh(f"ip -4 address flush dev wan && {self._set_address()}")

    def cut(self) -> None:
        """Lose every packet on the uplink. The LAN keeps working, and the mappings stay."""
        self.lab.sh(f"ip link set {self.uplink} nomaster")

    def reconnect(self) -> None:
        self.lab.sh(f"ip link set {self.uplink} master lan && ip neighbour flush dev lan")
        self.sh("ip neighbour flush dev wan")

    def forward_ports(self, to: str, *ports: int, hairpin: bool = False) -> None:
        """Forward these public ports to a private address; with `hairpin`, also for the LAN."""
        listed = ", ".join(map(str, ports))
        arriving = f"ip daddr {self.address}" if hairpin else "iifname wan"
        self.sh(f"nft 'add rule ip router ports {arriving} tcp dport {{ {listed} }} dnat to {to}'")
        if hairpin:
            # With br_netfilter, a packet that returns to its sender would be bridged, and then dropped.
            self.sh("nft 'add rule ip router out ct status dnat ip saddr 192.168.0.0/16 masquerade' && "
                    "cd /proc/sys/net && { [ ! -d bridge ] || echo 0 >bridge/bridge-nf-call-iptables; }")

    def _set_address(self) -> str:
        return f"ip address add {self.address}/24 dev wan && ip route replace default via {GATEWAY}"
