"""No member locks etcd out before moat's protocol has worked between all members, in both directions."""

import contextlib
import socket

from harness import MOAT, WAIT_S, Failure, check, free_port, has, run, same, test, wait_for
from previous_release import RELEASE_0_4, require
from switching import CLUSTER, Switching
from tcp_relay import Relay


class HttpProxy(Relay):
    """Like an HTTP proxy, answers any other protocol with status 400, until forwards_tcp is set."""

    forwards_tcp = False

    def _serve(self, near):
        with contextlib.suppress(OSError):
            if self.forwards_tcp or near.recv(1, socket.MSG_PEEK) != b"M":
                super()._serve(near)
                return
            with near:
                near.recv(4096)
                near.sendall(b"HTTP/1.1 400 Bad request\r\nConnection: close\r\n\r\n")


def waits(cluster, indexes, *parts):
    """`level` on each of these members shows the obstacle, and no member has locked etcd out."""
    for i in indexes:
        command = [MOAT, "ctl", *cluster.ctl_flags(i), "level"]
        try:
            wait_for(lambda c=command: all(map(run(c)[1].decode().__contains__, parts)), WAIT_S, str(parts))
        except Failure as failure:
            raise Failure(f"{failure} on m{i}:\n{run(command)[1].decode()}") from None
    for member in cluster.members:
        check("switch.locked" not in member.all_logs(), f"{member.name} has locked etcd out")


def update(cluster, i, *urls):
    fields = {"id": cluster.members[i].id, "peer_urls": list(urls)}
    cluster.eventually(i, lambda client: client.call(CLUSTER + "MemberUpdate", **fields))
    cluster.caught_up(*cluster.running())


def hex_id(member):
    return f"{member.id % 2**64:x}"


def finishes(cluster):
    cluster.wait_for_takeover()
    for i in cluster.present():
        cluster.eventually(i, lambda client: client.put(b"k", b"v"))
    cluster.same_data()


@test("an outdated peer URL stops the takeover on all members, until the printed command has corrected it",
      tier="ci")
def outdated_url(scratch):
    cluster = Switching(scratch, tls=True).start()
    member, outdated = cluster.members[0], f"https://127.0.0.1:{free_port()}"
    update(cluster, 0, outdated)
    for i in cluster.leader_last():
        cluster.swap(i)
    fix = f"member update {hex_id(member)} --peer-urls="
    waits(cluster, range(3), f"cannot connect to the peer URL {outdated} of member m0", f"moat ctl {fix}URL")
    # One of several URLs is enough.
    cluster.ctl(0, moat=True)(*f"{fix}{outdated},{member.peer_url}".split())
    finishes(cluster)


@test("an HTTP proxy is shown during a hold, and stops the takeover until it forwards TCP", tier="ci")
def http_proxy(scratch):
    cluster = Switching(scratch, size=2)
    proxy = HttpProxy(scratch, cluster.members[0])
    cluster.start()
    for hold in (True, False):
        for i in cluster.leader_last():
            cluster.swap(i, hold=hold)
        waits(cluster, range(2), cluster.members[0].peer_url, "HTTP proxy", "going back to etcd is possible")
    proxy.forwards_tcp = True
    finishes(cluster)


@test("etcd applies a `member update` that a swapped member has proposed", "ci")
def update_with_etcd(scratch):
    cluster = Switching(scratch, size=2).start()
    cluster.swap(0)
    urls = [cluster.members[0].peer_url, "http://localhost:1"]
    update(cluster, 0, *urls)
    cluster.swap_back(0)
    for i in (0, 1):
        listed = cluster.eventually(i, lambda client: client.call(CLUSTER + "MemberList")).members
        same([(m.name, m.peer_urls) for m in listed if m.id == cluster.members[0].id], [("m0", urls)])


def led_by_0_4(cluster):
    """Swap m0 to moat 0.4.0 and m1 to this release. Only m0 starts elections."""
    cluster.members[0].release = require(RELEASE_0_4)
    cluster.members[1].flags.append("--election-timeout=50000")
    cluster.stop(0, 1)
    for member in cluster.members:
        member.use_moat()
    cluster.start_member(0, 1)
    same(cluster.leader(), 0)


@test("a leader that runs moat 0.4.0 waits for an HTTP proxy in front of either member, and then takes over",
      "ci")
def proxy_with_0_4(scratch):
    for i in (0, 1):
        cluster = Switching(scratch, size=2)
        proxy = HttpProxy(scratch, cluster.members[i])
        cluster.start()
        led_by_0_4(cluster)
        waits(cluster, [1], cluster.members[i].peer_url, "HTTP proxy")
        proxy.forwards_tcp = True
        cluster.members[1].logs("switch.taken_over")
        finishes(cluster)
        cluster.kill(0, 1)


@test("a leader that runs moat 0.4.0 waits while its own peer URL is outdated", "ci")
def outdated_with_0_4(scratch):
    cluster = Switching(scratch, size=2).start()
    member = cluster.members[0]
    update(cluster, 0, f"http://127.0.0.1:{free_port()}")
    led_by_0_4(cluster)
    waits(cluster, [1], "member m1", "cannot connect", "Connection refused",
          f"--endpoints={cluster.members[1].url}")
    has(cluster.ctl(1, moat=True)("member", "update", hex_id(member), f"--peer-urls={member.peer_url}"),
        "updated")
    finishes(cluster)
