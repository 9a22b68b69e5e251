"""`moat doctor` and `moat ctl level` show whether etcd can be switched, and how far a switch has come."""

import json
import shutil
import subprocess

from diagnosis import USUAL, Doctor, moat
from examined import Machine
from harness import MOAT, WAIT_S, Failure, check, free_port, has, peer, run, same, test, wait_for
from howto import blocks
from status_page import Web
from switching import AUTH, CLUSTER, Switching, single

ETCD = "/run/lab/peers/etcd-3.4/etcd --heartbeat-interval=10 --election-timeout=100"
HOWTO = "docs/howto/migrate-from-etcd.md"
FINGERPRINT = "find /var/lib/etcd -printf '%p %s %T@\\n'"


def etcd_host(scratch):
    peer("etcd-3.4/etcd")
    machine = Machine(scratch)
    machine.sh("install -d -o ann /var/lib/etcd && ln -s $(command -v moat) /run/ca/etcd")
    return machine


def verdict(machine, state, *parts, flags=""):
    found = machine.findings(f"--command-timeout 20s {flags}", "root")
    summary = machine.report["switch"]
    same(summary["state"], state, str(summary))
    has("\n".join(summary["details"]), *parts)
    return found


def says(doctor, *parts):
    try:
        wait_for(lambda: all(map(doctor.run()[1].__contains__, parts)), WAIT_S, str(parts))
    except Failure as failure:
        raise Failure(f"{failure}:\n{doctor.run()[1]}") from None


@test("the doctor checks a running or stopped etcd, and the server refuses the same data without `fatal`")
def before(scratch):
    machine = etcd_host(scratch)
    flags = "--data-dir /var/lib/etcd/default --enable-v2"
    etcd = machine.serve(f"{ETCD} {flags}", ETCD_MAX_WALS="9").logs("enabled capabilities")
    verdict(machine, "possible", "ETCD_MAX_WALS has no effect", "single member", "MOAT_HOLD_TAKEOVER")
    has(machine.lab.run("moat doctor", "root")[1], "Warnings about the switch do not count as problems")
    machine.sh("curl -sf -X PUT -d value=1 http://127.0.0.1:2379/v2/keys/a")
    check("switch-refused" not in verdict(machine, "refused", "v2", "moat import"))
    etcd.kill()
    files = machine.sh(FINGERPRINT)
    same(list(verdict(machine, "refused", flags="--data-dir /var/lib/etcd/default")), ["switch-refused"])
    verdict(machine, "refused", "not the member's settings")
    machine.lab.write("/etc/default/etcd", "ETCD_MAX_SNAPSHOTS=9\n")
    verdict(machine, "refused", "ETCD_MAX_SNAPSHOTS")
    machine.finds("switch-refused", "no etcd data", flags="--data-dir /home")
    for command, reason in (("/run/ca/etcd", "v2"), ("moat server --log-format json", "--switch-from-etcd")):
        status, _, said = machine.lab.run(f"{command} {flags}", "ann")
        has(said, '"level":"error"', reason)
        check(status == 1 and "fatal" not in said, said)
    same(machine.sh(FINGERPRINT), files)


@test("a setting or TLS file that etcd accepts and moat does not is an obstacle")
def settings(scratch):
    machine = etcd_host(scratch)
    machine.sh("openssl req -x509 -newkey rsa:1024 -nodes -subj /CN=a -keyout weak.key -out weak.pem", "ann")
    weak = "--listen-peer-urls https://127.0.0.1:2380 --peer-cert-file weak.pem --peer-key-file weak.key"
    machine.lab.write("/home/ann/etcd.yml",
                      "ClientTLSInfo: {CRLFile: crl}\nheartbeat-interval: 10\nelection-timeout: 100\n")
    for flags, reason in ((weak, "weak."), ("--config-file etcd.yml", "ClientTLSInfo"),
                          ("--auth-token=", "password logins"), ("--force-new-cluster", "force-new-cluster")):
        etcd = machine.serve(f"{ETCD} {flags}")
        verdict(machine, "refused", "obstacle: the settings", reason)
        etcd.kill()
        has(machine.lab.run(f"/run/ca/etcd {flags}", "ann")[2], reason)


@test("the doctor warns about a number that moat would reduce to its maximum")
def reduced(scratch):
    machine = etcd_host(scratch)
    machine.serve(f"{ETCD} --max-request-bytes 99999999").logs("enabled capabilities")
    verdict(machine, "possible", "would differ: --max-request-bytes=99999999 is above moat's maximum",
            "cannot receive a write above 64 MiB")


@test("the doctor reads --wal-dir, warns about the quota, and uses only the rights of etcd's user")
def wal_files(scratch):
    machine = etcd_host(scratch)
    data, wal = "--data-dir /home/ann/data", "--wal-dir /home/ann/wal"
    etcd = machine.serve(f"{ETCD} {data} {wal} --quota-backend-bytes 30000").logs("enabled capabilities")
    verdict(machine, "possible", "raise --quota-backend-bytes")
    machine.sh("chown root /home/ann/wal/*.wal")
    verdict(machine, "refused", "/home/ann/wal/", "denied")
    etcd.kill()
    etcd = machine.serve(f"{ETCD} {data} {wal}", "root")
    verdict(machine, "refused", "chown root")
    etcd.kill()
    verdict(machine, "refused", "check --wal-dir", flags=data)
    verdict(machine, "possible", flags=f"{data} {wal}")
    machine.sh("mkfifo /home/ann/wal/0000000000000001-0000000000000009.wal")
    verdict(machine, "refused", "9.wal", flags=f"{data} {wal}")


@test("the settings and data of an etcd in a container are found through its process")
def container(scratch):
    machine = etcd_host(scratch)
    inside = f"ip link set lo up && mount -t tmpfs none /var/lib/etcd && exec {ETCD} --data-dir /var/lib/etcd"
    machine.serve(f"unshare -mn sh -c 'echo $$ > /run/ca/pid && {inside} --max-wals 9'",
                  "root").logs("enabled capabilities")
    said = machine.lab.run("nsenter -n -t $(cat /run/ca/pid) moat doctor", "root")[1]
    has(said, "can be switched", "/root/var/lib/etcd", "--max-wals has no effect")


@test("the hold applies with a configuration file, a stale --discovery is ignored, and etcd-backup is named")
def single_member(scratch):
    machine = etcd_host(scratch)
    machine.lab.write("/home/ann/etcd.yml", "data-dir: data\nheartbeat-interval: 10\nelection-timeout: 100\n")
    machine.serve(f"{ETCD} --config-file etcd.yml").logs("enabled capabilities").kill()
    machine.cures("data-dir-etcd", "switch-from-etcd", flags="--config-file etcd.yml")
    server = machine.serve("moat server --config-file etcd.yml", MOAT_HOLD_TAKEOVER="yes")
    found = set(verdict(machine, "reversible", "holds the takeover"))
    same(found - {"disk-slow"}, USUAL - {"disk-slow"})
    same([finding.id for finding in machine.diagnose().findings], ["compaction-off"])
    server.kill()
    stale = "/run/ca/etcd --data-dir data --discovery http://127.0.0.1:1/gone"
    machine.serve(stale).logs("switch.finished").kill()
    machine.serve(stale)
    verdict(machine, "finished", "/home/ann/data/etcd-backup")


@test("each step of a switch is reported with or without a login, and the last swap gets a warning",
      tier="ci")
def during(scratch):
    cluster = Switching(scratch, auth=True).start()
    doctor = Doctor(scratch, *cluster.ctl_flags(2, 1, 0))
    anonymous = Doctor(scratch, "--endpoints", cluster.members[2].url)
    level = ("ctl", *cluster.ctl_flags(0), "level")
    says(doctor, "can be switched")
    cluster.swap(0)
    says(doctor, "m0  runs moat", "m1  still runs etcd", "going back to etcd is possible", "takeover waits")
    doctor.finds()
    has(run([MOAT, "status", *cluster.ctl_flags(0), "--command-timeout=30s"])[1].decode(),
        "the switch from etcd is in progress")
    cluster.swap(1)
    for each in (doctor, anonymous):
        has(each.finds("switch-last-etcd")["cause"], "m2")
    cluster.swap(2, hold=True)
    for each in (doctor, anonymous):
        says(each, "runs moat, holds the takeover", "going back to etcd is possible")
        each.finds()
    wait_for(lambda: "m2  runs moat, holds" in moat(*level), WAIT_S, "the hold")
    check("raise" not in moat(*level))
    has(moat(*level, "raise", "4", status=1), "during a switch")
    cluster.swap(2)
    cluster.wait_for_takeover()
    doctor.finds()
    has(moat(*level), "Feature level")


@test("a suspended member ends its watches, and gives its reason to clients, /health and the doctor")
def suspended(scratch):
    cluster = Switching(scratch).start()
    cluster.swap(0)
    url = cluster.members[0].url
    watch = ["curl", "-sN", "-m", str(WAIT_S), "-d", '{"create_request":{"key":"YQ=="}}', url + "/v3/watch"]
    with subprocess.Popen(watch, stdout=subprocess.PIPE, text=True) as watcher:
        has(watcher.stdout.readline(), "created")
        cluster.eventually(1, lambda client: client.call(AUTH + "RoleAdd", name="r"), done="already exists")
        # etcd releases disagree about a range that ends before its start.
        run([MOAT, "ctl", *cluster.ctl_flags(1), "role", "grant-permission", "r", "read", "b", "a"])
        has(watcher.stdout.read(), "server stopped")
    level = [MOAT, "ctl", "--endpoints", url, "level", "-w", "json"]
    reason = json.loads(wait_for(lambda: run(level)[1], WAIT_S, "the level"))["suspension"]
    has(json.loads(run(["curl", "-s", url + "/health"])[1])["reason"], reason)
    has(moat("ctl", "--endpoints", url, "put", "a", "1", status=1), reason)
    for i in (0, 1):
        doctor = Doctor(scratch, *cluster.ctl_flags(i))
        has(doctor.finds("switch-suspended")["fix"], "run etcd on this member")
        says(doctor, reason, "m0  runs moat, is suspended")
    Web(scratch, *cluster.ctl_flags(1)).shows("members", "Suspended")


def state_and_details(doctor):
    doctor.findings()
    return doctor.report["switch"]["state"], "\n".join(doctor.report["switch"]["details"])


def unchecked(doctor, part):
    state, details = state_and_details(doctor)
    same(state, "unchecked", details)
    has(details, "not checked: " + part)


@test("members with different data are an obstacle, although etcd has no alarm", tier="ci")
def different_data(scratch):
    cluster = Switching(scratch).start()
    old, new = scratch.sub("old.db"), scratch.sub("new.db")
    cluster.ctl(0)("snapshot", "save", old)
    cluster.client(0).put(b"lost", b"write")
    cluster.ctl(0)("snapshot", "save", new)
    cluster.kill(0, 1, 2)
    for member, snapshot in zip(cluster.members, (new, new, old)):
        shutil.rmtree(member.data)
        cluster.ctl(0)("snapshot", "restore", snapshot, "--data-dir", member.data, *member.flags[:6])
    cluster.start()
    cluster.client(0).put(b"k", b"v")
    doctor = Doctor(scratch, *cluster.ctl_flags())
    says(doctor, "cannot be switched", "member m2 has different data")
    state, details = state_and_details(doctor)
    same(state, "refused")
    has(details, "obstacle: ", "member m2 has different data")


@test("a cluster that was not seen completely is unchecked, although a data directory is readable")
def incomplete(scratch):
    cluster = Switching(scratch, auth=True).start()
    directory = ("--data-dir", cluster.members[0].data)
    root = Doctor(scratch, *cluster.ctl_flags(), *directory)
    says(root, "can be switched")
    unchecked(Doctor(scratch, "--endpoints", cluster.members[0].url, *directory), "that all members have")
    cluster.kill(2)
    cluster.leader(0, 1)  # an election would be an obstacle
    unchecked(root, "that all members have the same data")
    cluster.kill(0, 1)
    unchecked(root, "the cluster's members and data")
    unchecked(Doctor(scratch, *directory), "the cluster's members and data")


@test("the doctor does not approve a healthy etcd cluster with an outdated peer URL")
def outdated_peer_url(scratch):
    cluster = Switching(scratch, tls=True).start()
    doctor = Doctor(scratch, *cluster.ctl_flags(), "--data-dir", cluster.members[0].data)
    says(doctor, "can be switched")
    moved, outdated = cluster.members[1].id, f"https://127.0.0.1:{free_port()}"
    cluster.eventually(0, lambda c: c.call(CLUSTER + "MemberUpdate", id=moved, peer_urls=[outdated]))
    says(doctor, "the check is incomplete", f"the peer URL {outdated}", f"member update {moved % 2**64:x}")


@test("the doctor approves a cluster with a large database after the comparison that it names", tier="soak")
def large_database(scratch):
    cluster = Switching(scratch, size=2).start()
    for _ in range(275):
        cluster.eventually(0, lambda client: client.put(b"k", b"v" * 10**6))
    flags = (*cluster.ctl_flags(), "--data-dir", cluster.members[0].data)
    says(Doctor(scratch, *flags), "the check is incomplete", "again with --command-timeout=5m")
    says(Doctor(scratch, *flags, "--command-timeout=5m"), "can be switched")


@test("the doctor names the calls that a swapped member denies, and the role that it names allows compaction")
def lost_rights(scratch):
    cluster, member = single(scratch, auth=True)
    root = ("ctl", *cluster.ctl_flags())
    anyone = ("ctl", "--endpoints", member.url)
    app = (*anyone, "--user", "app:app")
    calls = ("endpoint status", "alarm list", "lease grant 9", "lease list")
    moat(*root, "user", "add", "app:app")
    moat(*app, "compact", "1")
    for call in calls:
        moat(*anyone, *call.split())
    says(Doctor(scratch, *cluster.ctl_flags()), "`compact`", "moat:compact", "`endpoint status`",
         "`alarm list`", "`lease grant`", "member/snap/db", "`etcdctl snapshot save`")
    cluster.swap(0, hold=True)
    for call in calls:
        has(run([MOAT, *anyone, *call.split()])[2].decode(), "user name is empty")
    has(moat(*app, "compact", "2", status=1), "permission denied")
    for line in blocks(HOWTO, "Check the rights of clients")[0].text.splitlines():
        moat(*root, *line.split()[2:])
    moat(*app, "compact", "2")
    says(Doctor(scratch, *cluster.ctl_flags()), "in progress", "member/snap/db", "`etcdctl snapshot save`")


@test("the doctor says when etcd lets a client without a login suspend swapped members", tier="ci")
def anonymous_warnings(scratch):
    reasons = ("nested transactions", "during an alarm", "with a v2 write", "while no other member runs")
    for version, flags, auth, wanted in (("3.4", ["--enable-v2"], True, reasons[:3]), ("3.4", [], False, ()),
                                         ("3.5", [], True, (reasons[1], reasons[3])),
                                         ("3.6", [], True, reasons[3:]), ("3.7", [], True, ())):
        cluster, _ = single(scratch, version, flags, auth)
        doctor = Doctor(scratch, *cluster.ctl_flags(), "--command-timeout=20s")
        details = state_and_details(doctor)[1]
        same(tuple(reason for reason in reasons if reason in details), wanted, details)
        cluster.kill(0)


@test("the how-to for rpm and tarball replaces etcdctl and etcdutl, and puts them back")
def tools(scratch):
    machine = etcd_host(scratch)
    swap, back = (block.text for block in blocks(HOWTO, "rpm or tarball"))
    start = "set -e; PATH=/run/ca/bin:$PATH; systemctl() { :; }\n"
    machine.sh("mkdir /run/ca/bin && ln -s /run/lab/peers/etcd-3.4/etcd* /run/ca/bin")
    for _ in range(2):
        machine.sh(start + swap)
        for tool in ("etcdctl", "etcdutl"):
            machine.sh(f"test /run/ca/bin/{tool} -ef $(command -v moat)")
        machine.sh(start + back)
        same(machine.sh("ls /run/ca/bin").split(), ["etcd", "etcdctl"])
        has(machine.sh("/run/ca/bin/etcdctl version"), "version: 3.4.")
