"""One release from its installation to its restore, with a client that writes throughout."""

from harness import check, has, same, test
from release import eventually


def scale(db):
    first = set(db.starts())
    has(db.fails("helm upgrade db charts/moat --reuse-values --set members=1"), "members=1,pods=3")
    db.upgrade("members=1,pods=3")
    eventually(lambda: set(db.members()), {"db-0"}, "the members")
    for count in (1, 3, 5, 3):
        db.upgrade(f"members={count},pods={count}")
        db.has_pods(count)
        db.settled(count)
    check(first & set(db.starts()), "scaling has restarted db-0")


def delete_leader(db):
    members = db.members()
    with db.client(db.address(0)) as client:
        leader = {member: name for name, member in members.items()}[client.status().leader % 2**64]
    db.delete(f"pod/{leader}")
    same(db.settled(3), members)


def delete_one_volume(db):
    before = db.members()
    db.lose_volumes(0)
    same([name for name, member in db.settled(3).items() if member != before[name]], ["db-0"], "new IDs")


def update_image(db):
    members, containers = db.members(), set(db.starts())
    db.sh("load-image newer")
    db.upgrade("image.tag=newer")
    db.sh("kubectl rollout status statefulset/db")
    same(db.settled(3), members)
    same(containers & set(db.starts()), set(), "containers with the old image")


def stop_and_start(db):
    members = db.members()
    db.upgrade("pods=0")
    db.has_pods(0)
    db.upgrade("pods=3")
    same(db.settled(3), members)


def finish_backup(db):
    """Stop writing, and wait until the bucket has every put: a backup is asynchronous."""
    db.writer.close()
    revision = max(put.revision for put in db.writer.puts)
    restore = f"moat backup restore --key restore.key --revision {revision} --out {revision}.db"
    eventually(lambda: db.run(restore)[0], 0, restore)


def restore_everything(db):
    finish_backup(db)
    earlier = db.writer
    db.sh("kubectl delete pvc data-db-3 data-db-4")  # retained after scaling down
    db.lose_volumes(0, 1, 2)
    for pod in range(3):
        db.waits(pod, "restore a backup")
    db.follow("Restore")
    db.start_writer(prefix=b"/after-restore/")
    db.settled(3)
    for pod in range(3):
        with db.client(db.address(pod)) as client:
            earlier.verify(client)
    has(db.sh("kubectl exec db-0 -- moat ctl auth status"), "Authentication Status: true")
    finish_backup(db)


@test("scaling, lost pods and volumes, an update and a restore lose no acknowledged write")
def lifecycle(db):
    db.follow("Install")
    db.start_writer()
    db.settled(3)
    db.follow("Back up")
    for step in (scale, delete_leader, delete_one_volume, update_image, stop_and_start, restore_everything):
        print(f"         {step.__name__}, after {len(db.writer.puts)} puts", flush=True)
        step(db)
