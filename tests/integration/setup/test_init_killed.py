"""moat init, join and leave are killed at a system call, and the same command continues."""

import json
import shutil
from pathlib import Path

from harness import check, has, same, test, wait_for
from invited import CA, STATE, Local, tokens_in, tokens_of
from kill_points import kill_points
from previous_release import LATEST, require
from routes import both_routes

RUNNING = "The server runs until"


def trials(cluster):
    cluster.lab.needs("strace")
    return kill_points(cluster.sh)


def survivor(cluster, program, line):
    """Wait until the traced command has died or finished. Return a finished command."""
    wait_for(lambda: not program.alive() or RUNNING in program.log(), 60, program.line[:100])
    if program.alive():
        program.kill()
    else:
        same(program.ends(), -9, program.log())
    return cluster.start(line)


def reset(cluster):
    for program in cluster.programs:
        program.kill()
    cluster.programs.clear()
    if cluster.over_ssh:
        cluster.lab.clear()
    else:
        wait_for(lambda: not cluster.sh("ss -Hltn"), 30, "the servers to exit")
    for path in (STATE, "/home/ann/.config"):
        shutil.rmtree(path)


def is_complete(cluster, count):
    same(list(cluster.roles().values()), ["voter"] * count)
    has(cluster.sh("moat ctl auth status"), "Status: true")
    wait_for(lambda: "invite-" not in cluster.sh("moat ctl user list"), 30, "the tokens to be withdrawn")
    wait_for(lambda: "moat1." not in cluster.sh(f"cat {CA}/invitations/* || true"), 30, "their revocation")
    cluster.sh(f"moat ctl endpoint health --cluster && moat pki verify --dir {CA}")
    same(cluster.sh(f"find {STATE} -name '*-by-setup' -o -name '*.next' -o -name 'moat.*old*'"), "")
    same(len(cluster.sh(f"ls -d {STATE}/*/").split()), count + 1)


def killer(directory, nth, name="setup.json.$$.part"):
    """A prefix that kills a command before it saves setup.json for the nth time. -D keeps the process ID."""
    return (f"strace -D -qq -o /dev/null -P /home/ann/{directory}/{name} -e trace=/^rename "
            f"-e inject=/^rename:signal=KILL:when={nth}")


def stumble(cluster, line, directory, steps):
    """Kill a command before it records each step, and repeat it. Return the run that finishes."""
    cluster.lab.needs("strace")
    plan, seen = Path(f"/home/ann/{directory}/setup.json"), []
    # The first save records the repeated step, but some steps also save the plan themselves.
    saves = [1, 2, 3, 2]
    while True:
        prefix = killer(directory, saves.pop(0))
        if seen[-1:] == ["release-ca"]:  # the last step of leave renames the plan instead of saving it
            prefix = killer(directory, 1, "setup.json")
        program = cluster.start(f"{prefix} {line} --dir {directory}")
        wait_for(lambda p=program: not p.alive() or RUNNING in p.log(), 60, line[:40])
        if program.alive() or program.ends() != -9:
            check(program.alive() or program.ends() == 0, program.log())
            same(seen, steps.split(), program.log())
            return program
        finished = plan.exists() and json.loads(plan.read_text("utf-8")).get("finished")
        if finished and finished not in seen:
            seen.append(finished)
            # A step may have an extra save in its first attempt only. Trying 3 right after that attempt
            # would record two steps at once.
            saves = [2, 2, 3, 2, 4, 2, 3, 5]


@both_routes("init, move, join, leave and restore continue after a kill at each of their steps", tier="ci")
def every_step(scratch):
    cluster = Local(scratch)
    init = "moat init --members 1 --name a --recovery-key key"
    leave = "remove stop release-ca delete-keys"
    stumble(cluster, init, "a", "plan open-store certificates prepare-store configure start").kill()
    moved = cluster.other_address("a")
    stumble(cluster, f"moat init --address {moved}", "a", "issuer switch start clients")
    stumble(cluster, f"moat join --name b {cluster.invite('--member')}", "b", "plan request catch-up serve")
    same(cluster.roles(), {"a": "voter", "b": "voter"})
    stumble(cluster, "moat leave --yes", "b", leave)
    cluster.start(f"{killer('b', 3)} moat join --dir b --name half {cluster.invite('--member')}").ends()
    has(cluster.sh("moat leave --dir b --yes"), "half has left")
    same(cluster.roles(), {"a": "voter"})
    cluster.sh(f"moat ctl put k 1 && moat ctl --endpoints {moved}:2379 snapshot save snapshot")
    stumble(cluster, "moat leave --yes --force", "a", leave)
    stumble(cluster, f"{init} --restore snapshot --address {cluster.address('a')}", "a",
            "plan take-over-ca certificates restore-data configure start")
    same(cluster.sh("moat ctl get k"), "k\n1\n")


@test("an init that release 0.3.0 has begun is finished, and that release can still read the plan", tier="ci")
def released_plan(scratch):
    require(LATEST)
    program = Path(LATEST).read_bytes()  # the lab may hide this path
    cluster = Local(scratch)
    cluster.lab.needs("strace")
    cluster.sh("install -D /dev/null old/moat")
    Path("/home/ann/old/moat").write_bytes(program)
    for nth, state in enumerate(("begun", "staged", "configured"), 2):
        line = f"moat init --members 1 --dir {state}"
        cluster.start(f"{killer(state, nth)} old/{line}").ends()
        same(json.loads(cluster.sh(f"cat {state}/setup.json"))["step"], state)
        init = cluster.start(line).logs(RUNNING)
        cluster.sh(f"MOAT_CLIENT_DIR={state}/client moat ctl put k 1")
        cluster.stop(init)
        has(cluster.fails(f"old/{line} --members 2"), "already created with --members 1")


@both_routes("an init that is killed anywhere, also while it admits a member, continues when it is repeated",
             tier="ci")
def init_killed(scratch):
    cluster = Local(scratch)
    line = "moat init --members 2"
    for prefix in trials(cluster):
        init = cluster.start(f"{prefix} {line}")
        wait_for(lambda p=init: not p.alive() or tokens_in(p.log()), 60, prefix)
        tokens = tokens_in(init.log())
        join = cluster.start(f"moat join {tokens[0]}") if tokens else None
        init = survivor(cluster, init, line)
        init.logs("is serving")
        join = join or cluster.start(f"moat join {tokens_of(init, 1)[0]}")
        wait_for(lambda p=join: not p.alive() or RUNNING in p.log(), 60, prefix)
        if not join.alive():  # it gives up if the cluster is down when it begins
            cluster.start(join.line).logs(RUNNING)
        init.logs(RUNNING)
        is_complete(cluster, 2)
        reset(cluster)


@test("a CA whose init is killed between sealing and publishing does not count as an outdated copy",
      tier="ci")
def killed_before_publishing(scratch):
    cluster = Local(scratch)
    cluster.lab.needs("strace")
    line = "moat init --members 1"
    init = cluster.start(f"strace -D -qq -o /dev/null -P {CA}/sealed.$$.part -e trace=/^rename "
                         f"-e inject=/^rename:delay_exit=2s {line}")
    wait_for(Path(CA, "sealed").exists, 60, "the sealed copy")
    init.kill()
    cluster.start(line).logs(RUNNING)
    cluster.enrol("--user app --write /a", "--dir app")
    cluster.sh("moat pki revoke app")


@both_routes("a member's join that is killed anywhere continues when it is repeated", tier="ci")
def join_killed(scratch):
    cluster = Local(scratch)
    for prefix in trials(cluster):
        init = cluster.init(2)
        line = f"moat join {cluster.tokens[0]}"
        survivor(cluster, cluster.start(f"{prefix} {line}"), line).logs(RUNNING)
        init.logs(RUNNING)
        is_complete(cluster, 2)
        reset(cluster)


@both_routes("a client's join that is killed anywhere continues when it is repeated", tier="ci")
def client_killed(scratch):
    cluster = Local(scratch)
    cluster.init(1)
    for count, prefix in enumerate(trials(cluster)):
        line = f"moat join --dir c{count} {cluster.invite(f'--user u{count} --write /a')}"
        cluster.lab.run(f"{prefix} {line}", "ann")
        cluster.sh(f"{line} && MOAT_CLIENT_DIR=c{count} moat ctl put /a 1")
        same(cluster.sh(f"grep -rl 'PRIVATE KEY' c{count}"), f"c{count}/key.pem\n")
    is_complete(cluster, 1)


@test("an init --adopt that is killed anywhere loses no data, and continues when it is repeated", tier="ci")
def adopt_killed(scratch):
    cluster = Local(scratch)
    line = "moat init --members 1 --adopt --name one"
    for prefix in trials(cluster):
        old = cluster.start(f"moat server --data-dir {STATE}/one/data").logs("ready to serve")
        cluster.sh("moat ctl put a 1")
        old.kill()
        survivor(cluster, cluster.start(f"{prefix} {line}"), line).logs(RUNNING)
        same(cluster.sh("moat ctl get a"), "a\n1\n")
        is_complete(cluster, 1)
        reset(cluster)


@test("an init that is killed while it revokes a used token finishes that, although the receipt is deleted",
      tier="ci")
def withdrawal_killed(scratch):
    cluster = Local(scratch)
    cluster.lab.needs("strace")
    init = cluster.init(2).logs("Waiting for them")
    first = cluster.sh("moat ctl member list").split(",")[0]
    wait_for(lambda: first in cluster.sh(f"cat {CA}/record"), 30, "the first member's ID to be recorded")
    # The record is synced four times for the newcomer, and then for the revocation.
    inject = f"-P {CA}/record -e trace=fsync,fdatasync -e inject=fsync,fdatasync:signal=KILL:when=5"
    cluster.lab.start(f"strace -o /dev/null {inject} -p {init.process.pid}").logs("attached")
    cluster.start(f"moat join {cluster.tokens[0]}").logs("is a voter")
    same(init.ends(), -9, init.log())
    cluster.start(init.line).logs(RUNNING)
    is_complete(cluster, 2)
