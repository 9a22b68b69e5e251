"""Mistakes and losses make servers wait and state why. None creates a second cluster or deletes data."""

import json
import shlex
import time

from harness import check, has, same, test
from release import Release, eventually

UNBOUND_CLAIM = """kubectl create -f - <<END
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-db-%d}
spec: {storageClassName: missing, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
END"""


def members_file(db):
    return db.get("configmap/db-members")["data"]["members"]


def set_members_file(db, text, name="db-members"):
    db.sh(f"kubectl patch configmap/{name} -p " + shlex.quote(json.dumps({"data": {"members": text}})))


def replace_contents(db, volume, source):
    db.sh(f"find {volume} -mindepth 1 -delete; cp -a {source}/. {volume}")


@test("with an empty or malformed members file, members keep serving and an empty server waits")
def invalid_file(db):
    db.install(3)
    valid = members_file(db)
    for text, reason in (("", "lists no members"), (valid.splitlines()[0] + "\ndb-1\n", "line 2")):
        members = db.members()
        set_members_file(db, text)
        for pod in range(3):
            db.logs(pod, reason)
        db.delete("pod/db-1")
        db.accepts_writes(0, 1, 2)
        db.lose_volumes(2)
        db.waits(2, reason)
        db.accepts_writes(0, 1)
        same(db.members(), members)
        set_members_file(db, valid)
        db.settled(3)


@test("an empty first server whose outdated file lists only itself creates no cluster, even if asked to")
def outdated_file(db):
    db.install(1)
    outdated = members_file(db)
    db.upgrade("members=3")
    members, current = db.settled(3), members_file(db)
    # The kubelet updates all pods within seconds. To delay one, give only recreated pods another ConfigMap.
    db.sh(f"kubectl create configmap outdated --from-literal=members={shlex.quote(outdated)}")
    patch = {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None},
             "template": {"spec": {"volumes": [{"name": "members", "configMap": {"name": "outdated"}}]}}}
    db.sh(f"kubectl patch statefulset/db -p '{json.dumps({'spec': patch})}'")
    db.lose_volumes(0)
    db.waits(0, "is up to date")
    db.sh("kubectl exec db-0 -- moat bootstrap --members-file /config/members --cacert /tls/peer/ca.crt "
          "--cert /tls/peer/tls.crt --key /tls/peer/tls.key >bootstrap.log 2>&1 &")
    eventually(lambda: db.run("cat bootstrap.log")[1], "is up to date", "the output of moat bootstrap")
    db.waits(0, "is up to date")
    db.accepts_writes(1, 2)
    set_members_file(db, current, "outdated")
    same(db.settled(3) | {"db-0": members["db-0"]}, members)


@test("kubectl scale from one pod to three leaves the new pods waiting, also while the first is recreated")
def scaled_up(db):
    members = db.install(1)
    db.scale(3)
    db.logs(2, "does not list this server")
    db.delete("pod/db-0")
    for pod in (1, 2):
        db.waits(pod, "does not list this server")
    same(db.settled(1), members)
    db.upgrade("members=3")
    db.settled(3)


@test("kubectl scale below the quorum and to zero changes no membership")
def scaled_down(db):
    members = db.install(3)
    db.scale(1)
    db.waits(0, "has no leader")
    db.scale(0)
    db.scale(3)
    same(db.settled(3), members)


@test("a Pending pod delays the creation of a cluster, but not the addition of another member")
def pending(db):
    for pod in (2, 3):
        db.sh(UNBOUND_CLAIM % pod)
    db.sh("helm install db charts/moat")
    db.start_writer()
    for pod in (0, 1):
        db.waits(pod, "waiting for db-2")
    same(db.writer.puts, [])
    db.lose_volumes(2)
    db.settled(3)
    db.upgrade("members=5")
    eventually(lambda: set(db.members()), {"db-0", "db-1", "db-2", "db-4"}, "the members")
    db.logs(0, "waiting for db-3")
    same(db.get("pod/db-3")["status"]["phase"], "Pending")
    db.lose_volumes(3)
    db.settled(5)


def foreign_volume(db, size):
    members = db.install(3)
    with Release() as other:
        other.install(size)
        for release in (db, other):
            release.scale(0)
        db.sh(f"cp -a {db.volume(0)} own")
        replace_contents(db, db.volume(0), other.volume(0))
        db.scale(3)
        db.waits(0, *(f"{release.writer.puts[0].cluster_id % 2**64:x}" for release in (db, other)))
        db.accepts_writes(1, 2)
        db.scale(0)
        replace_contents(db, other.volume(0), db.volume(0))
        replace_contents(db, db.volume(0), "own")
        other.scale(size)
        db.scale(3)
        other.settled(size)
    same(db.settled(3), members)


@test("after the loss of two volumes of three, all servers wait, and the how-to recovers the third")
def most_volumes_lost(db):
    db.install(3)
    db.writer.close()  # a put that only the lost members had would be gone
    earlier = db.writer
    with db.client(db.address(1)) as client:
        earlier.verify(client)
    db.lose_volumes(0, 2)
    db.start_writer(prefix=b"/after-loss/")
    for pod in range(3):
        db.waits(pod, "moat recover")
    same(db.writer.puts, [])
    db.follow("Recover from the loss of a quorum")
    db.settled(3)
    with db.client(db.address(0)) as client:
        earlier.verify(client)


def all_volumes_lost(db, size):
    db.install(size)
    db.lose_volumes(*range(size))
    lost = time.monotonic()
    for command in ("true", "helm upgrade db charts/moat --reuse-values"):
        db.sh(command)
        for pod in range(size):
            db.waits(pod, "no listed server has", "restore a backup")
    same(db.writer.targets_since(lost), set(), "the targets that acknowledged puts")
    earlier = db.writer
    earlier.close()
    db.upgrade("bootstrap=true")
    db.start_writer()
    db.settled(size)
    check(db.writer.puts[0].cluster_id != earlier.puts[0].cluster_id, "the new cluster has the old ID")


for count in (1, 3):
    test(f"a server with a volume of another cluster of {count} reports both IDs, and keeps the data")(
        lambda db, size=count: foreign_volume(db, size))
    test(f"a new cluster of {count} that loses all volumes waits until the value bootstrap is set")(
        lambda db, size=count: all_volumes_lost(db, size))


@test("an invalid value fails in Helm with its name, and creates nothing")
def invalid_values(db):
    for name, value in (("members", "0"), ("members", "three"), ("pods", "-1"), ("replicas", "3")):
        has(db.fails(f"helm install db charts/moat --set {name}={value}"), name)
    same(db.sh("kubectl get all,secrets -o name"), "")
