"""Data that arrives from an earlier chart, or from etcd under another chart."""

import subprocess
from pathlib import Path

from harness import LeftOut, has, peer, run, same, test
from howto import CHECKOUT
from previous_release import LAST_RELEASE, RELEASE_0_4, require
from release import CTL, WAIT, eventually, plain_ctl, secret

KEPT = ("client-ca", "peer-ca", "user-root", "user-app", "password-root", "password-app")
OLD_ETCD = "http://127.0.0.1:12379"


def unpack_released_chart(db, program):
    """Put the chart of this program's release into old/, and load its image. Return its version."""
    commit = Path(program).parent.name
    if run(["git", "-C", CHECKOUT, "cat-file", "-e", commit])[0]:
        raise LeftOut(f"the checkout lacks the commit {commit}")
    version = db.sh(f"'{require(program)}' version").split()[1]
    db.sh(f"mkdir old\ngit -C '{CHECKOUT}' archive {commit} charts | tar -x -C old\n"
          f"load-image {version} '{program}'")
    return version


@test("the last release's chart is upgraded and rolled back, and loses no acknowledged write")
def last_chart(db):
    old = unpack_released_chart(db, LAST_RELEASE)
    new = db.sh("moat version").split()[1]
    db.sh(f"helm install db old/charts/moat {WAIT}")
    db.start_writer()
    members = db.settled(3)
    for command, version in (("upgrade db charts/moat", new), ("rollback db", old)):
        db.sh(f"helm {command} {WAIT}\nkubectl rollout status statefulset/db")
        same(db.settled(3), members)
        for pod in members:
            has(db.sh(f"kubectl exec {pod} -- moat version"), version)


@test("the how-to saves a snapshot, and upgrades chart 0.4 with its CAs, passwords, volumes and backup")
def released_chart(db):
    unpack_released_chart(db, RELEASE_0_4)
    db.follow("Back up", slice(2))
    db.sh("helm install db old/charts/moat --set plainHTTP=true,backup.enabled=true,access.users.app.write=a "
          + WAIT)
    before, members = [secret(db, f"db-{name}") for name in KEPT], db.members()
    app = f"{plain_ctl(db)} --user app:{before[-1]['password'].decode()}"
    db.sh(f"{app} put a kept")
    without_access = f"helm upgrade db charts/moat --set plainHTTP=true,backup.enabled=true {WAIT}"
    has(db.fails(without_access), '"app" was created by chart 0.4')

    has(db.sh("kubectl exec db-0 -- moat version"), "0.4.0")
    db.follow("Upgrade", slice(1, 2))
    db.sh("kubectl rollout status statefulset/db")
    db.follow("Upgrade", slice(1))  # a pod of 0.4 cannot send a snapshot to its standard output
    has(db.sh("moat etcdutl snapshot status backup.db -w json"), '"revision":2')
    same([secret(db, f"db-{name}") for name in KEPT], before)
    same(db.members(), members)
    has(db.sh(f"{app} get a"), "kept")
    same(db.sh("kubectl get deployment -o name").split(), ["deployment.apps/db-backup-writer"])
    revision = db.sh(f"{app} put a later -w fields").split('"Revision" : ')[1].split()[0]
    restore = f"moat backup restore --key restore.key --revision {revision} --out later.db"
    eventually(lambda: db.run(restore)[0], 0, restore)
    db.sh(without_access)
    same(db.users(), ["backup", "root"])


@test("the how-to moves the keys and users of an etcd into a new release")
def other_chart(db):
    urls = [f"--{kind}-client-urls={OLD_ETCD}" for kind in ("listen", "advertise")]
    command = [peer("etcd-3.7/etcd"), "--data-dir", db.sub("etcd"),
               "--listen-peer-urls=http://127.0.0.1:12380"]
    with subprocess.Popen(command + urls, stderr=subprocess.DEVNULL) as etcd:
        try:
            old = f"moat ctl --endpoints {OLD_ETCD}"
            eventually(lambda: db.run(f"{old} put /app/a moved")[0], 0, "the start of etcd")
            for words in ("user add root:YOUR_PASSWORD", "user grant-role root root", "user add app:pw",
                          "role add app", "role grant-permission app read /app/a", "user grant-role app app",
                          "auth enable"):
                db.sh(f"{old} {words}")
            db.follow("Back up", slice(2))
            db.follow("Move from another chart")
        finally:
            etcd.kill()
    db.follow("Restore", slice(1, None))
    db.sh("kubectl wait --for=condition=complete --timeout=3m job -l app.kubernetes.io/component=access")
    has(db.sh(f"{plain_ctl(db)} --user app:pw get /app/a"), "moved")
    root = secret(db, "db-password-root")["password"].decode()
    db.sh(f"{plain_ctl(db)} --user root:{root} put b 1")
    has(db.fails(f"{CTL} --user root:YOUR_PASSWORD get b"), "authentication failed")


@test("a pod with the volume of Bitnami's chart refuses to start, and names the how-to's section")
def other_volume(db):
    db.sh("helm install db charts/moat --set members=1,bootstrap=false")
    db.logs(0, "no listed server has")
    db.scale(0)
    db.sh(f"find {db.volume(0)} -mindepth 1 -delete\nmkdir -p {db.volume(0)}/data/member/snap")
    db.scale(1)
    db.logs(0, '"Move from another chart"')
