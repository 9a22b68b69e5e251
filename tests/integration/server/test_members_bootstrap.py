"""--members-file: when a cluster is created, and how a server waits."""

import os
import signal
from pathlib import Path

from diagnosis import USUAL, Doctor
from full_disk import fill_disk
from harness import WAIT_S, check, has, run, same, test
from stateful_set import NEW, NOT_PERMITTED, StatefulSet, lines, succeed

EXPIRED = "bootstrap-until=2020-01-01T00:00:00Z\n"


@test("a cluster is created only when every listed server is empty and has the same valid file", tier="ci")
def unanimous(scratch):
    db = StatefulSet(scratch, 3, NEW)
    first, second, third = db.pods
    db.start(first, second)
    first.logs("members.may_create", "waiting for m2 at")
    third.receive("")
    third.spawn().waits("lists no members")
    third.receive("m2=http://m2.db.test:2380\n")
    third.waits("line 1", "does not use TLS")
    third.receive(lines(reversed(db.pods)))
    third.waits("differs")
    first.waits("the members file of m2 differs")
    check(all(pod.is_empty() for pod in db.pods), "a waiting server has data")
    db.scale(*db.pods)
    log = first.log()
    check(log.index("action=promote") < log.index("ready to serve"), "one of three served clients:", log)


@test("a single server that has lost its volume waits, and a new cluster gets new IDs", tier="ci")
def single(scratch):
    db = StatefulSet(scratch, 1)
    pod = db.pods[0]
    members, cluster = db.install(), db.cluster
    db.publish(pod, more=EXPIRED)
    has(succeed(*db.bootstrap_command(pod)), cluster)
    pod.replace_volume()
    pod.settings = NEW
    pod.spawn().waits(NOT_PERMITTED, "bootstrap-until")
    pod.logs("not permitted after bootstrap-until")
    status, _, err = run(db.bootstrap_command(pod))
    same(status, 1)
    has(err.decode(), "has passed")
    check(pod.is_empty(), "a waiting server has data")
    check(db.install() != members and db.cluster != cluster, "the IDs are not random")


@test("a server with an outdated file creates no cluster while a seed answers", tier="ci")
def seeds(scratch):
    db = StatefulSet(scratch, 4)
    first, *late = db.pods
    db.install(first)
    for pod, seed in zip(late, (first.url, first.peer_url, first.peer_url)):
        pod.receive(lines([pod]))
        pod.settings = {"seeds": seed, **(NEW if pod is not late[2] else {})}
        pod.spawn()
    job = scratch.server(log="job.log")
    job.command = lambda: db.bootstrap_command(late[2])
    job.spawn().logs("--seeds")
    for pod in late:
        pod.logs("--seeds", pod.settings["seeds"])
        check(pod.is_empty(), "a waiting server has data")
    db.scale(*db.pods)
    job.logs(f"cluster {db.cluster} exists")


@test("a seed that is down, or leads to a waiting server, does not prevent a new cluster")
def idle_seeds(scratch):
    urls = [f"https://m0.db.test:{port}" for port in (2379, 2380, 2382)]
    StatefulSet(scratch, 1, {"seeds": ",".join([*urls, "https://x.db.test:2380"])}).install()


@test("a waiting server survives SIGHUP, and SIGTERM stops it, and also moat bootstrap as PID 1")
def signals(scratch):
    db = StatefulSet(scratch, 2, {"audit-log": scratch.sub("audit")})
    pod = db.pods[0]
    pod.spawn().waits("waiting for m1")
    pod.process.send_signal(signal.SIGHUP)
    job = scratch.server(log="job.log")
    job.command = lambda: ["unshare", "--pid", "--kill-child", *db.bootstrap_command(pod)]
    job.spawn().logs("waiting for m1")
    parent = job.process.pid
    os.kill(int(Path(f"/proc/{parent}/task/{parent}/children").read_text("ascii")), signal.SIGTERM)
    check(job.process.wait(WAIT_S) != 0, "an interrupted bootstrap reports success")
    pod.stop()
    check(pod.is_empty(), "a waiting server has data")


@test("flags that conflict with --members-file are refused before any data is written")
def conflicts(scratch):
    for flag in ("--initial-cluster=default=http://localhost:2380", "--force-new-cluster", "--proxy=on",
                 "--wal-dir=" + scratch.sub("wal"), "--discovery-srv=db.test"):
        _, _, err = run(scratch.server("--members-file", scratch.sub("members"), flag).command())
        has(err.decode(), "--members-file cannot be used with", flag[2:].split("=")[0].removesuffix("-srv"))
        same("use --initial-cluster instead" in err.decode(), flag.startswith("--wal-dir"))
    same(os.listdir(scratch.path), [])


@test("a server with a full or read-only volume says so, and does not take the learner's place", tier="ci")
def unusable_volume(scratch):
    db = StatefulSet(scratch, 2)
    first, second = db.pods
    db.install(first)
    db.publish(*db.pods)
    volume = scratch.tmpfs(second.name, "size=1m")
    filler = fill_disk(volume)
    has(second.sentence(), volume, "space")
    os.remove(filler)
    succeed("mount", "-o", "remount,ro,size=1g", volume)
    has(second.sentence(), volume, "cannot write")
    check("action=add" not in first.log(), first.log())
    succeed("mount", "-o", "remount,rw", volume)
    db.settled()


@test("moat ctl and moat doctor show why a server waits, and advise no manual membership change", tier="ci")
def tools(scratch):
    db = StatefulSet(scratch, 4)
    first, second, *_, last = db.pods
    settings = {"ca-key-readable", "clients-no-crl", "peers-skip-verify", "shared-ca"}
    doctor = Doctor(scratch, "--endpoints", first.url, *db.root, ignored=USUAL | settings)
    db.start(*db.pods)
    first.waits(NOT_PERMITTED)
    db.until(lambda: NOT_PERMITTED in first.ctl("get", "a", "--command-timeout=1s"), "the reason")
    has(doctor.finds("endpoint-not-ready")["cause"], NOT_PERMITTED)
    db.install()
    has(doctor.finds("voters-even")["fix"], "members file")
    last.replace_volume()
    has(doctor.finds("member-down")["fix"], "restart member m3 with an empty data directory")
    second.replace_volume()
    db.start(second, last)
    for pod in db.pods:
        pod.waits("moat recover")
    has(doctor.finds("no-quorum")["cause"], "2 of 4", "moat recover")
