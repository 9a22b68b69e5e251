"""The printed commands and the manual recover a cluster, wherever its members came from."""

import re

from backup_howto import PAGE, restore_snapshot
from harness import check, has, peer, same, test, wait_for
from hosts import Site
from howto import CHECKOUT, blocks
from invited import suggested
from quorum_howto import UNITS, await_voters, recover_quorum, take_newest, use_members_file
from sshlab import WAIT_S

MEMBERS = ("etcd-1", "etcd-2", "etcd-3")
ETCD_SETTINGS = "/etc/etcd/settings"
ETCD_UNIT = f"""[Service]
Type=notify
User=etcd
UMask=0077
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-{ETCD_SETTINGS}
ExecStart=/run/host/etcd
"""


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


@test("the commands that older copies print recover a cluster from snapshots of its volumes", tier="ci")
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


def switched_cluster(scratch):
    """etcd.service runs moat as the user etcd, as after a switch from Debian's etcd."""
    peer("etcd-3.4/etcd")
    site = hosts(scratch)
    site.lab.write(f"{UNITS}/etcd.service", ETCD_UNIT)
    site.lab.sh(f"mkdir -p {UNITS}/multi-user.target.wants && cd {UNITS}/multi-user.target.wants && "
                f"ln -s ../etcd.service && cp {CHECKOUT}/debian/moat.service ..")
    for host in MEMBERS:
        lines = "".join(f"ETCD_{name.upper().replace('-', '_')}={value}\n"
                        for name, value in settings(host).items())
        site.sh(host, f"cat >{ETCD_SETTINGS} <<END\n{lines}END")
    site.on(MEMBERS, "chown etcd: /var/lib/etcd && ln -s /run/lab/peers/etcd-3.4/etcd /run/host && "
                     "systemctl start etcd")
    wait_for(lambda: all("capabilities for version 3.4" in site.log(h) for h in MEMBERS), 30, "the version")
    has(site.run("etcd-1", "moat recover report --stop")[2], "has etcd's data")
    site.sh("etcd-1", "systemctl is-active etcd")
    for host in MEMBERS:
        site.sh(host, "ln -sf moat /run/host/etcd && systemctl restart etcd")
        await_voters(site.shell, MEMBERS)
    wait_for(lambda: all("switch.finished" in site.log(host) for host in MEMBERS), 30, "the takeover")
    return site


@test("the manual recovers and restores a cluster that was switched from etcd", tier="ci")
def switched(scratch):
    site = switched_cluster(scratch)
    said = site.run("etcd-1", "moat doctor etcd")[2]
    has(said, "systemctl restart etcd.service")
    check("enable --now" not in said and "migrate-from-etcd" not in said, said)
    has(site.run("etcd-1", "moat recover report")[2], "in use", "systemctl stop etcd.service")
    put(site, "kept")
    site.sh("etcd-1", "moat ctl get kept")
    site.sh("etcd-2", "systemctl stop etcd")
    site.sh("etcd-3", "systemctl stop etcd && rm -r /var/lib/etcd/default")
    recover_quorum(site, MEMBERS[:1])
    same(site.sh("etcd-1", "find /var/lib/etcd ! -user etcd"), "")
    use_members_file(site, MEMBERS, ETCD_SETTINGS, "ini", "http")
    site.on(MEMBERS, "systemctl restart etcd")
    await_voters(site.shell, MEMBERS)
    same(keys(site, "etcd-3"), ["kept"])

    site.shell.sh("(ETCDCTL_ENDPOINTS=http://etcd-1:2379\n" + blocks(PAGE, "Plain snapshots")[0].text + ")")
    put(site, "later")
    restore_snapshot(site, MEMBERS, re.search("`(UNIT=etcd .*?)`", (CHECKOUT / PAGE).read_text("utf-8"))[1])
    await_voters(site.shell, MEMBERS)
    same(keys(site, "etcd-3"), ["kept"])
