"""moat init and moat join as root on several hosts: under systemd, and as process 1 of a container."""

import json
import os
import re
import signal
from pathlib import Path

from harness import check, has, same, test, wait_for
from hosts import Site
from howto import blocks
from init_site import BACKUP, MEMBERS, REPLACE, SECURE, Reader, members, voters
from invited import form, suggested, tokens_in, tokens_of
from processes import family
from quorum_howto import recover_quorum
from routes import both_routes

RUNNING = "The server runs until"

RESTORE_AS_FOR_ETCD = """
for n in 1 2 3; do
  scp backup.db root@etcd-$n:
  ssh root@etcd-$n "systemctl stop moat && rm -r /var/lib/moat/moat &&
    moat etcdutl snapshot restore backup.db --data-dir /var/lib/moat --initial-cluster-token restored \\
      --name etcd-$n --initial-advertise-peer-urls https://10.0.0.$n:2380 --initial-cluster \\
      etcd-1=https://10.0.0.1:2380,etcd-2=https://10.0.0.2:2380,etcd-3=https://10.0.0.3:2380 \\
      --bump-revision 1000000000 --mark-compacted && chown -R moat: /var/lib/moat/moat"
done
for n in 1 2 3; do ssh root@etcd-$n systemctl start moat; done
until moat ctl endpoint health; do sleep 1; done
until LIST=$(moat ctl member list) && ! echo "$LIST" | grep unstarted; do sleep 1; done
"""


def wipe(site, host, *paths):
    site.sh(host, "systemctl stop moat && systemctl stop moat-ca")
    site.sh(host, f"find {' '.join(paths)} -mindepth 1 -delete")


@both_routes(
    "secure-cluster, replace-a-member: the pages create, grow and repair a cluster, also without its CA",
             tier="ci", nat="two")
def pages(scratch):
    site = Site(scratch, *MEMBERS, "etcd-4")
    site.on(site.names, "systemctl start moat")
    reader = Reader(site)
    reader.follow(blocks(SECURE, "Create the cluster"))
    same(members(site), voters(*MEMBERS))
    site.on(MEMBERS, "systemctl is-enabled moat && systemctl is-enabled moat-renew@root.timer && moat doctor")
    site.on(MEMBERS, "! curl -sf http://localhost:2379/version")
    site.on(MEMBERS, "grep -q 'name: default' /etc/moat/moat.yaml.old")
    site.on(MEMBERS, "test -z \"$(find /var/lib/moat /etc/moat/pki ! -user moat)\"")
    site.sh("etcd-1", "systemctl is-active moat-ca && test -z \"$(find /var/lib/moat-ca ! -user moat-ca)\"")
    has(site.sh("etcd-1", "moat init"), "already set up")

    wipe(site, "etcd-3", "/var/lib/moat")
    reader.follow(blocks(REPLACE, "Replace a lost member"))
    same(members(site, "etcd-3"), voters(*MEMBERS))

    site.shell.sh("scp -3 root@etcd-1:/etc/moat/recovery.key root@etcd-2:")
    wipe(site, "etcd-1", "/var/lib/moat")
    check(site.run("etcd-1", "systemctl start moat")[0] != 0, "the first member has started without its data")
    wipe(site, "etcd-1", "/var/lib/moat-ca", "/etc/moat", "/home/root")
    reader.follow(blocks(REPLACE, "Replace the CA's machine"))
    reader.follow(block._replace(text=block.text.replace("etcd-1", "etcd-2").replace("etcd-3", "etcd-1"))
                  for block in blocks(REPLACE, "Replace a lost member"))
    same(members(site), voters(*MEMBERS))
    same(site.sh("etcd-1", "moat ctl get greeting"), "greeting\nhello\n")

    for block in blocks(REPLACE, "Add a member"):
        reader.run(block._replace(text=block.text.replace("etcd-1", "etcd-2")))
    reader.follow([])
    same(members(site, "etcd-4"), voters(*site.names))

    reader.follow(blocks(REPLACE, "Remove a member"))
    if scratch.nat:
        site.plug("etcd-3", None)
    site.sh("etcd-3", "ip address add 10.0.0.13/24 dev eth")
    reader.follow(blocks(REPLACE, "Change a member's address"))
    same(members(site), voters(*MEMBERS))
    has(site.sh("etcd-2", "moat ctl member list"), "https://10.0.0.13:2380")


@both_routes("secure-cluster, replace-a-member: a single server's data is adopted, restored and recovered",
             tier="ci")
def adopted(scratch):
    site = Site(scratch, *MEMBERS)
    site.on(MEMBERS[:2], "systemctl start moat && moat ctl --command-timeout 30s put owner $(hostname)")
    pid = site.sh("etcd-1", "cat /run/host/moat.pid")
    has(site.run("etcd-1", "moat init")[2], "/var/lib/moat already contains data",
        "moat init --ssh --adopt" if site.over_ssh else "moat init --adopt")
    same(site.sh("etcd-1", "cat /run/host/moat.pid"), pid, "the refused server was restarted")
    site.sh("etcd-1", "systemctl stop moat && chown -R root: /var/lib/moat/moat")
    site.sh("etcd-1", suggested(site.run("etcd-1", "moat init --adopt")[2], "chown ")[0])
    reader = Reader(site)
    adopt, set_aside = blocks(SECURE, "From single servers to a cluster")
    reader.run(adopt)
    has(site.run("etcd-2", f"moat join {reader.tokens[0]}")[2], "already contains data", "mv -T")
    reader.follow([set_aside, *blocks(SECURE, "Create the cluster")[1:]])
    same(site.sh("etcd-2", "moat ctl get owner"), "owner\netcd-1\n")

    token, = tokens_in(site.sh("etcd-1", "moat invite --no-wait --user admin --root"))
    site.shell.sh(f"moat join --dir admin {token}; export MOAT_CLIENT_DIR=$PWD/admin")
    site.shell.run(blocks(BACKUP, "Plain snapshots")[0])
    site.shell.sh(RESTORE_AS_FOR_ETCD)
    same(members(site), voters(*MEMBERS))

    site.on(MEMBERS[1:], "systemctl stop moat")
    recover_quorum(site, MEMBERS[:1])
    for host in MEMBERS[1:]:
        reader.follow(block._replace(text=block.text.replace("etcd-3", host))
                      for block in blocks(REPLACE, "Replace a lost member"))
    same(members(site), voters(*MEMBERS))
    site.sh("etcd-3", "test -d /var/lib/moat/moat.old && moat ctl get greeting | grep -x hello")


@test("an unreachable newcomer is removed, both screens name its port, and its join can be repeated",
      tier="ci")
def unreachable(scratch):
    site = Site(scratch, *MEMBERS)
    site.lab.needs("nft")
    init = site.start("etcd-1", "moat init")
    tokens = tokens_of(init, 2)
    site.sh("etcd-2", "nft 'add table inet f; add chain inet f in { type filter hook input priority 0; };"
                      "add rule inet f in tcp dport 2380 drop'")
    join = site.start("etcd-2", f"moat join --address 10.0.0.2 {tokens[0]}")
    same(join.process.wait(90), 1, join.log())
    join.logs("10.0.0.2:2380")
    init.logs("could not reach the new member at 10.0.0.2:2380")
    same(members(site), voters("etcd-1"))
    site.sh("etcd-2", "! systemctl is-enabled moat && ! systemctl is-active moat")
    site.sh("etcd-2", "test ! -e /var/lib/moat/moat")
    site.sh("etcd-2", "cp -a /etc/moat /var/backups/ && nft flush ruleset")
    site.shell.sh("ssh root@etcd-2 tar -C /var/backups -c moat | ssh root@etcd-3 tar -C /etc -x")
    site.sh("etcd-2", f"moat join {tokens[0]}")
    site.sh("etcd-3", f"moat join {tokens[1]}")  # finds what a failed attempt with another token leaves
    same(init.ends(), 0, init.log())
    same(members(site), voters(*MEMBERS))


@test("a newcomer that cannot reach the peer port shows why, and joins behind NAT with other flags",
      tier="ci")
def behind_nat(scratch):
    site = Site(scratch, "etcd-1", "etcd-2")
    site.lab.needs("nft")
    token, = tokens_in(site.sh("etcd-1", "moat init --no-wait --members 2"))
    site.sh("etcd-1", "nft 'add table inet f; add chain inet f in { type filter hook input priority 0; };"
                      "add rule inet f in tcp dport 2380 reject'")
    status, _, said = site.run("etcd-2", f"moat join {token}")
    same(status, 1, said)
    has(said, "  | ", "connection refused", "member etcd-1 (10.0.0.1) must allow its peer port")
    site.sh("etcd-1", "nft flush ruleset && ip route add 192.0.2.2 via 10.0.0.2")
    site.sh("etcd-2", "nft 'add table ip n; add chain ip n in { type nat hook prerouting priority 0; };"
                      "add chain ip n out { type nat hook postrouting priority 0; };"
                      "add rule ip n in ip daddr 192.0.2.2 dnat to 10.0.0.2;"
                      "add rule ip n out ip daddr 10.0.0.1 snat to 192.0.2.2'")
    said = site.run("etcd-2", f"moat join --address 192.0.2.2 {token}")[2]
    has(site.sh("etcd-2", suggested(said)[0]), "https://192.0.2.2:2379", "etcd-2 is a voter")
    site.sh("etcd-1", "moat ctl endpoint health --cluster")


@both_routes("cloned machines with several addresses, IPv6 and host names form one cluster", tier="ci")
def addresses(scratch):
    site = Site(scratch, *MEMBERS)
    for number, host in enumerate(MEMBERS, 1):
        site.sh(host, f"python3 -c 'import socket; socket.sethostname(\"My VM_.example\")' &&"
                      f"ip address add 10.0.1.{number}/24 dev eth &&"
                      f"ip address add fd00::{number}/64 dev eth nodad")
    status, _, said = site.run("etcd-1", "moat init --no-wait")
    offered = [re.search(r"--address (\S+)", line)[1] for line in suggested(said)]
    same((status, offered), (1, ["10.0.0.1", "10.0.1.1", "127.0.0.1"]))
    tokens = tokens_in(site.sh("etcd-1", "moat init --no-wait --address '[FD00:0::1]'"))
    for program in [site.start(host, f"moat join {token}") for host, token in zip(MEMBERS[1:], tokens)]:
        same(program.ends(), 0, program.log())
    wait_for(lambda: members(site) == voters("my-vm", "my-vm-2", "my-vm-3"), 30, "three voters")
    listed = json.loads(site.sh("etcd-3", "moat ctl member list -w json"))["members"]
    same(sorted(m["peerURLs"][0] for m in listed), [f"https://[fd00::{n}]:2380" for n in (1, 2, 3)])


@both_routes(
    "a host name that is 127.0.1.1 on its own machine, and a second address, are reached by the others",
    tier="ci")
def host_names(scratch):
    site = Site(scratch, *MEMBERS)
    site.sh("etcd-1", "sed s/10.0.0.1\\ /127.0.1.1\\ / /etc/hosts >/run/host/hosts && "
                      "mount --bind /run/host/hosts /etc/hosts")
    site.sh("etcd-3", "ip address add 10.0.0.33/24 dev eth")
    tokens = tokens_in(site.sh("etcd-1", "moat init --no-wait --address etcd-1"))
    has(site.run("etcd-2", f"moat join --name etcd-1 {tokens[0]}")[2], "taken")
    said = site.run("etcd-2", f"moat join --address 127.0.0.1 {tokens[0]}")[2]
    has(said, "is a loopback address")
    same([line.split()[3] for line in suggested(said)], ["10.0.0.2"])
    has(site.sh("etcd-2", f"moat join {tokens[0]}"), "etcd-2 has started")
    site.sh("etcd-3", f"moat join --address 10.0.0.33 {tokens[1]}")
    site.on(MEMBERS, "moat ctl endpoint health --cluster && moat doctor")
    has(site.sh("etcd-2", "moat ctl member list"), "//etcd-1:2380", "//10.0.0.2:2380", "//10.0.0.33:2380")
    has(site.sh("etcd-2", "systemctl stop moat && moat join"), "etcd-2 is serving")
    has(site.run("etcd-2", "moat pki revoke app")[2], "run the command where the CA is")
    site.sh("etcd-3", "systemctl stop moat && ip address del 10.0.0.33/24 dev eth")
    same(suggested(site.run("etcd-3", "moat join")[2]), ["moat join --address 10.0.0.3"])
    has(site.sh("etcd-3", "moat join --address 10.0.0.3"), "etcd-3 has moved")


@both_routes(
    "root enrols a client for an account, waits for an attendant, and with --dir leaves systemd alone",
    tier="ci")
def clients(scratch):
    site = Site(scratch, "etcd-1", "db")
    form(site, "etcd-1")
    token, = tokens_in(site.sh("etcd-1", "moat invite --no-wait --user patroni --write '/service/*'"))
    site.sh("etcd-1", "systemctl stop moat-ca")
    join = site.start("db", f"moat join --owner postgres --dir /etc/etcd/patroni/moat {token}")
    join.logs("moat pki attend")
    site.sh("etcd-1", "systemctl start moat-ca")
    same(join.ends(), 0, join.log())
    as_owner = "runuser -u postgres -- env HOME=/home/postgres"
    site.sh("db", f"{as_owner} MOAT_CLIENT_DIR=/etc/etcd/patroni/moat moat ctl put /service/a 1")
    has(site.sh("db", f"{as_owner} moat join --renew"), "patroni")
    site.sh("db", "systemctl is-enabled moat-renew@postgres.timer && ! grep -rl 'PRIVATE KEY' /home/root")

    site.sh("db", "systemctl start moat")
    site.start("db", "moat init --members 1 --dir d --client-port 4379 --peer-port 4380").logs(RUNNING)
    site.sh("db", "systemctl is-active moat && grep -q 'name: default' /etc/moat/moat.yaml")


@test("as process 1, with or without the account moat, init and join handle signals and orphans", tier="ci")
def containers(scratch):
    site = Site(scratch, "etcd-1", "etcd-2")
    os.rmdir("/run/systemd/system")
    site.sh("etcd-1", "mount -t tmpfs none /dev/shm && mount -t tmpfs -o ro none /tmp")
    site.sh("etcd-2", "grep -v ^moat /etc/passwd >/run/host/passwd &&"
                      "mount --bind /run/host/passwd /etc/passwd && chown root: /var/lib/moat")

    def container(host, line):
        return site.start(host, f"exec unshare --pid --fork --mount-proc sh -c '(true &); exec {line}'")

    def first_process(word):
        for path in Path("/proc").glob("[0-9]*"):
            is_first = re.search(r"^NSpid:.*\t1$", read(path / "status"), re.M)
            if is_first and read(path / "cmdline").startswith(f"moat\0{word}"):
                if os.readlink(path / "ns/net") in networks:
                    return int(path.name)
        return None

    networks = [f"net:[{os.stat('/run/netns/' + host).st_ino}]" for host in site.names]
    init = container("etcd-1", "moat init --members 2")
    line = f"moat join {tokens_of(init, 1)[0]}"
    os.kill(first_process("init"), signal.SIGSTOP)
    waiting = container("etcd-2", line).logs("moat pki attend")
    os.kill(first_process("join"), signal.SIGTERM)
    same(waiting.ends(), 143, waiting.log())
    os.kill(first_process("init"), signal.SIGCONT)
    join = container("etcd-2", line).logs(RUNNING)
    for word, program, uid in (("init", init.logs(RUNNING), site.lab.uids["moat"]), ("join", join, 0)):
        pid = first_process(word)
        children = Path(f"/proc/{pid}/task/{pid}/children")
        wait_for(lambda path=children: len(read(path).split()) == 1, 30, "the orphan to be reaped")
        same(os.stat(f"/proc/{family(pid)[-1]}").st_uid, uid)  # root supervises another account's server
        os.kill(pid, signal.SIGTERM)
        same(program.ends(), 0, program.log())


def read(path):
    try:
        return path.read_text("utf-8", "replace")
    except OSError:
        return ""
