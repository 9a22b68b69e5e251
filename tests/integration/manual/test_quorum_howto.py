"""The printed commands and the manual recover a cluster that has several survivors."""

import re

from harness import has, same, test, wait_for
from hosts import Site
from invited import suggested
from quorum_howto import await_voters, recover_quorum, take_newest, use_members_file
from sshlab import WAIT_S

MEMBERS = ("etcd-1", "etcd-2", "etcd-3")


def settings(host):
    return {"name": host, "heartbeat-interval": 50, "election-timeout": 500,
            "listen-client-urls": "http://0.0.0.0:2379", "advertise-client-urls": f"http://{host}:2379",
            "listen-peer-urls": "http://0.0.0.0:2380", "initial-advertise-peer-urls": f"http://{host}:2380",
            "initial-cluster": ",".join(f"{name}=http://{name}:2380" for name in MEMBERS)}


def hosts(scratch):
    site = Site(scratch, *MEMBERS)
    site.shell.sh("export ETCDCTL_ENDPOINTS=" + ",".join(f"http://{host}:2379" for host in MEMBERS))
    return site


def put(site, key):
    site.shell.sh(f"until moat ctl put {key} 1; do sleep 0.1; done")


def keys(site, host):
    return site.sh(host, "moat ctl get --prefix --keys-only ''").split()


def compare_survivors(site):
    """etcd-3 is lost, and etcd-1 is put back from an older copy. The page's comparison must choose etcd-2."""
    site.sh("etcd-1", "systemctl stop moat && cp -a /var/lib/moat/moat /var/backups && systemctl start moat")
    await_voters(site.shell, MEMBERS)
    site.sh("etcd-1", "moat ctl put newest 1 && systemctl stop moat")
    site.sh("etcd-1", "rm -r /var/lib/moat/moat && mv /var/backups/moat /var/lib/moat")
    site.sh("etcd-2", "until moat ctl get newest | grep newest; do sleep 0.1; done; systemctl restart moat")
    site.sh("etcd-3", "systemctl stop moat && rm -r /var/lib/moat/moat")
    same(recover_quorum(site, MEMBERS[:2]), "etcd-2")
    site.on(["etcd-1", "etcd-3"], "systemctl start moat")
    await_voters(site.shell, MEMBERS)
    same(keys(site, "etcd-1")[-1], "newest")


@test("the printed commands and the manual recover a cluster from snapshots of its volumes", tier="ci")
def volume_snapshots(scratch):
    site = hosts(scratch)
    for host in MEMBERS:
        lines = "".join(f"{name}: {value}\n" for name, value in settings(host).items())
        site.sh(host, f"cat >/etc/moat/moat.yaml <<END\ndata-dir: /var/lib/moat\n{lines}END")
    site.on(MEMBERS, "systemctl start moat")
    for host in MEMBERS:
        await_voters(site.shell, MEMBERS)
        put(site, "before-" + host)
        site.sh(host, f"moat ctl get before-{host}")
        if host == MEMBERS[-1]:  # a clean stop saves what it has seen of the others, as 10 s would
            site.sh(host, "systemctl restart moat")
        site.sh(host, "PID=$(cat /run/host/moat.pid); kill -STOP $PID; "
                      "until [ -z \"$(cut -d' ' -f3 /proc/$PID/task/*/stat | grep -v T)\" ]; do :; done; "
                      "cp -a /var/lib/moat/moat /var/backups; kill -CONT $PID; systemctl restart moat")
    site.on(MEMBERS, "systemctl stop moat && rm -r /var/lib/moat/moat && mv /var/backups/moat /var/lib/moat")
    for host in reversed(MEMBERS):
        site.run(host, "systemctl start moat")
        if host != MEMBERS[-1]:
            wait_for(lambda h=host: site.run(h, "systemctl is-active moat")[0], WAIT_S, "an exit")
    advice = re.findall("^moat: .*", site.log("etcd-1"), re.M)[-1]
    has(advice, "older copy")
    commands = re.findall("`(moat recover .*?)`", advice)
    same(len(commands), 2, advice)
    has(site.log("etcd-3"), *commands)
    newest, said = take_newest(site, MEMBERS, *commands)
    same(newest, "etcd-3")
    has(said, "including this one")
    use_members_file(site, MEMBERS, scheme="http")
    site.sh(newest, suggested(said, "  systemctl ")[0])
    site.on(MEMBERS[:2], "systemctl start moat")
    await_voters(site.shell, MEMBERS)
    same(keys(site, "etcd-1"), ["before-" + host for host in MEMBERS])
    compare_survivors(site)
