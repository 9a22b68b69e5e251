"""A command that its local checks refuse changes nothing, whatever the member's directory holds."""

import json
import os
from pathlib import Path

from harness import check, has, same, test
from hosts import Site
from invited import Local, form, tokens_in

HOME = Path("/home/ann")
RUNNING = "The server runs until"
PORTS = "--client-port 7000 --peer-port 7001"
# The first check of the flags, a check in the middle, and the last check before any change.
FAULTS = {"--client-port 70000": "must be between 1 and 65535",
          "--client-port 2379 --peer-port 7001": "already in use",
          f"{PORTS} --ssh-id key": "--ssh-id needs --ssh-url"}


def snapshot(*directories):
    """The identity of every file and directory, and the size and time of every file."""
    found = {}
    for directory in directories:
        for path in [HOME / directory, *(HOME / directory).rglob("*")]:
            st = path.lstat()
            found[str(path)] = st.st_mode, st.st_uid, st.st_ino, path.is_dir() or (st.st_size, st.st_mtime_ns)
    return found


def refuses(cluster, line, cause, directory="d"):
    before = snapshot(directory)
    error = cluster.fails(f"{line} --dir {directory} </dev/null")
    has(error, cause)
    after = snapshot(directory)
    changed = sorted(path for path in before | after if before.get(path) != after.get(path))
    same(changed, [], f"{line}, with {(HOME / directory / 'setup.json').exists() and plan_of(directory)}")


def plan_of(directory):
    return json.loads((HOME / directory / "setup.json").read_text("utf-8"))


def enter_state(cluster, plan, has_data):
    cluster.lab.write("d/setup.json", json.dumps({k: v for k, v in plan.items() if v}), "ann")
    data, away = HOME / "d/data/moat", HOME / "data-of-d"
    if has_data != data.exists():
        os.rename(*((away, data) if has_data else (data, away)))


def refuses_faults(cluster, command, cause=None):
    """Without `cause`, each fault gets its own message."""
    for flags, own_cause in FAULTS.items():
        refuses(cluster, f"{command} {flags}", own_cause if cause is None or "70000" in flags else cause)


@test("a refused init, join or leave keeps the keys and data of an earlier join, in each of its states")
def after_join(scratch):
    cluster = Local(scratch).form(1)
    member = cluster.start(f"moat join --dir d --name d {cluster.invite('--member --standby')}").logs(RUNNING)
    cluster.stop(member)
    cluster.sh("touch d/client-key.next")
    done = plan_of("d")
    join = f"moat join {cluster.invite('--member')}"
    refuses(cluster, f"{join} {PORTS}", "already belongs to the member d")
    cluster.sh(f"moat ctl member remove {done['member_id']}")
    # The state, and why init and join refuse it if the fault in their flags is not the reason.
    for step, has_id, has_data, init_cause, join_cause in (
            ("begun", False, False, None, None),
            ("begun", False, True, "is not overwritten", "is not overwritten"),
            ("configured", True, False, "has already set up", None),
            ("configured", True, True, "has already set up", None),
            ("joined", True, True, "has already set up", None),
            ("done", True, True, "has already set up", None),
            ("failed", True, True, None, None),
            ("failed", False, False, None, None),
            ("failed", False, True, "is not overwritten", "is not overwritten")):
        enter_state(cluster, done | {"step": step, "member_id": has_id and done["member_id"]}, has_data)
        if init_cause == "has already set up":
            refuses(cluster, f"moat init {PORTS}", init_cause)
        else:
            refuses_faults(cluster, "moat init", init_cause)
        refuses_faults(cluster, join, join_cause)
        refuses(cluster, "moat leave", "--yes")

    enter_state(cluster, done | {"step": "failed"}, True)
    cluster.start(f"{join} --dir d").logs(RUNNING)  # the refusals have not used the token


@test("a refused init, join, leave or move keeps the files of an earlier init, in each of its states")
def after_init(scratch):
    cluster = Local(scratch).form(1)
    init = "moat init --members 1 --name d"
    cluster.stop(cluster.start(f"{init} {PORTS} --dir d").logs(RUNNING))
    done = plan_of("d")
    join = f"moat join {cluster.invite('--member')}"
    for step in "begun", "adopting", "staged", "configured", "done":
        enter_state(cluster, done | {"step": step}, True)
        refuses(cluster, f"{init} --client-port 70000", "must be between 1 and 65535")
        refuses(cluster, f"{init} --client-port 7002", "cannot change it")
        refuses(cluster, "moat init --members 3 --address 127.0.0.2", "already created with --members 1")
        refuses(cluster, f"{init} --restore missing", "already holds the member d")
        refuses(cluster, f"{join} {PORTS}", "already belongs to the member d")
        if step != "configured":  # waits as long as "done" for the stopped server
            refuses(cluster, "moat leave", "--force" if step == "done" else "--yes")

    cluster.sh("mv d/ca ca-of-d")
    enter_state(cluster, done | {"step": "begun"}, False)
    refuses_faults(cluster, init)
    refuses(cluster, f"{join} {PORTS}", "already belongs to the member d")


@test("after moat leave, a refused init, restore or join leaves the CA and the recovery key", tier="ci")
def after_leave(scratch):
    cluster = Local(scratch).form(1)
    cluster.sh("moat ctl snapshot save snapshot")
    cluster.stop(cluster.start(f"moat init --members 1 {PORTS} --dir d").logs(RUNNING))
    cluster.sh("moat leave --dir d --yes --force && test -e d/ca/record -a -e d/recovery.key")
    refuses_faults(cluster, "moat init")
    refuses_faults(cluster, f"moat join {cluster.invite('--member')}")
    key = cluster.sh("ls .local/state/moat/*/recovery.key").strip()
    restore = f"moat init --members 1 {PORTS} --restore snapshot --recovery-key {key}"
    refuses(cluster, restore, "the former cluster still answers")
    cluster.stop(cluster.programs[0])
    refuses(cluster, f"{restore} --ssh-id key", "--ssh-id needs --ssh-url")
    cluster.start(f"{restore} --dir d").logs("d/ca is kept as").logs(RUNNING)


@test("a refused init leaves no new directory, and does not start a server on data that it cannot adopt")
def without_plan(scratch):
    cluster = Local(scratch)
    cluster.sh("mkdir d")
    before = snapshot(".")
    for where in "", "--dir new/deep/member --ca-dir other/deep/ca":
        has(cluster.fails(f"moat init {where} --ssh-id key"), "--ssh-id needs --ssh-url")
    cluster.fails("moat init --dir new/deep/member --ca-dir /proc/ca")
    same(snapshot("."), before)

    server = cluster.start("moat server --data-dir d/data").logs("ready to serve")
    cluster.sh("moat ctl user add root:secret && moat ctl user grant-role root root && moat ctl auth enable")
    cluster.stop(server)
    refuses(cluster, "moat init", "already contains data")
    refuses(cluster, "moat init --adopt", "while its authentication is enabled")

    server = cluster.start(server.line).logs("ready to serve")
    cluster.sh("moat ctl --user root:secret auth disable && "
               "moat ctl member add b --learner --peer-urls http://127.0.0.1:7001")
    cluster.stop(server)
    refuses(cluster, "moat init --adopt", "a cluster of 2 members")


@test("a setup.json that no release writes is refused with the cause, and nothing changes")
def impossible_plan(scratch):
    cluster = Local(scratch).form(1)
    cluster.sh("mkdir -p d/pki d/data/moat && touch d/pki/key.pem d/data/moat/db")
    plan = {"name": "d", "address": "127.0.0.1", "member_id": "1"}
    token = cluster.invite("--member")
    commands = "moat init", f"moat join {token}", "moat join", "moat leave --yes --force"
    for fields, cause in (({"step": "failed"}, 'without an invitation never reaches the step "failed"'),
                          ({"step": "staged", "invitation": "0123abcd"}, 'never reaches the step "staged"'),
                          ({"step": "done", "operation": "split"}, 'has no operation "split"'),
                          ({"step": "done", "peer_port": 70000}, "a port is not between"),
                          ({"invitation": "0123abcd"}, "it records no step")):
        enter_state(cluster, plan | fields, True)
        for command in commands:
            refuses(cluster, command, cause)


@test("a refused init or join leaves the service running and enabled", tier="ci")
def service(scratch):
    site = Site(scratch, "etcd-1", "etcd-2")
    form(site, "etcd-1")
    token = tokens_in(site.sh("etcd-1", "moat invite --member --no-wait"))[0]
    site.sh("etcd-2", "systemctl enable --now moat")
    for fields in {"step": "begun"}, {"step": "failed", "member_id": "1"}:
        plan = json.dumps({"invitation": "0123abcd", "name": "etcd-2", "address": "10.0.0.2"} | fields)
        site.sh("etcd-2", f"echo '{plan}' >/etc/moat/setup.json")
        for command in f"moat join {token}", f"moat init {PORTS}":
            status, _, error = site.run("etcd-2", f"{command} --ssh-id key")
            check(status == 1 and "--ssh-id needs --ssh-url" in error, error)
            site.sh("etcd-2", "systemctl is-enabled moat && systemctl is-active moat")


@test("init refuses a CA directory or a recovery key that it cannot use before it clears a failed join",
      tier="ci")
def ca_files(scratch):
    cluster = Local(scratch)
    cluster.sh("mkdir -p d/pki d/data/moat full && touch d/pki/key.pem d/data/moat/db full/notes plain")
    plan = {"step": "failed", "invitation": "0123abcd", "name": "d", "address": "127.0.0.1", "member_id": "1"}
    enter_state(cluster, plan, True)
    init = f"moat init --members 1 {PORTS}"
    for flags, cause in (("--ca-dir full", "which contains other files"),
                         ("--ca-dir d/data", "which contains other files"),
                         ("--recovery-key d/moat.yaml", "one of the member's own files"),
                         ("--recovery-key full", "is a directory"),
                         ("--recovery-key plain/key", "not a directory"),
                         ("--recovery-key missing/key", "no such file or directory"),
                         ("--recovery-key -", "cannot use - as the recovery key")):
        refuses(cluster, f"{init} {flags}", cause)
    has(cluster.fails(f"{init} --dir new --ca-dir new"), "which contains other files")
    check(not (HOME / "new").exists(), "the directory was left")
    cluster.sh("echo right >right && echo wrong >wrong && chmod 600 right wrong && "
               "moat pki init --dir locked --passphrase-file right")
    refuses(cluster, f"{init} --ca-dir locked", "Give the CA's passphrase with --passphrase")
    refuses(cluster, f"{init} --ca-dir locked --passphrase-file wrong", "the passphrase is wrong")
    cluster.stop(cluster.start(f"{init} --dir f --ca-dir locked --passphrase-file right").logs(RUNNING))
    cluster.sh("echo text >d/recovery.key")
    refuses(cluster, init, "cannot use /home/ann/d/recovery.key as the recovery key")

    cluster.stop(cluster.start(f"{init} --dir e --recovery-key key").logs(RUNNING))
    cluster.start(f"{init} --dir d --recovery-key - <key").logs(RUNNING)  # can be read only once


@test("a move is refused at a busy port, and does not record the CA of another cluster as the member's own",
      tier="ci")
def moved(scratch):
    cluster = Local(scratch)
    init = f"moat init --members 1 {PORTS}"
    for directory in "d", "e":
        cluster.stop(cluster.start(f"{init} --dir {directory}").logs(RUNNING))
    other = cluster.start(f"{init} --dir f --address 127.0.0.2").logs(RUNNING)
    refuses(cluster, f"{init} --address 127.0.0.2", "127.0.0.2:7000 is already in use")
    cluster.stop(other)
    for ca_dir in "e/ca", "mistyped":
        member = cluster.start(f"{init} --dir d --ca-dir {ca_dir} --address 127.0.0.2")
        cluster.stop(member.logs(f"{ca_dir} does not hold this cluster's CA").logs(RUNNING))
        same(plan_of("d")["ca_dir"], "/home/ann/d/ca")
