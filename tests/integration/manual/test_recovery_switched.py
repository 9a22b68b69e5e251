"""docs/howto/recovery.md for a cluster that came from etcd: every loss in its table, one after the other."""

import buckets
from backup_howto import MEMBERS, PAGE as BACKUP, await_backup
from backup_losses import (continue_backup, lose_backup_machine, lose_credentials, lose_restore_key,
                           undo_deletion)
from harness import check, has, same, test
from howto import blocks
from losses import OTHER, Operator, renumber, replace_machines
from quorum_howto import REPLACE, await_voters, use_members_file
from switched_site import SETTINGS, install, switched_cluster


def check_cluster(operator):
    """Three voters have every earlier write, their files belong to etcd, and the backup follows them."""
    site = operator.site
    await_voters(site.shell, MEMBERS)
    for host in MEMBERS:
        get = f"ETCDCTL_ENDPOINTS=https://{host}:2379 moat ctl get /app/count --print-value-only"
        same(int(site.shell.sh(get)), operator.writes, host)
        same(site.sh(host, "test -d /var/lib/etcd/default/member && find /var/lib/etcd ! -user etcd"), "")
    operator.writes += 1
    site.shell.sh(f"moat ctl put /app/count {operator.writes}")
    await_backup(site.shell)


def add_user(site, name, role):
    site.shell.sh(f"moat pki issue {name} --profile client && moat ctl user add {name} --no-password\n"
                  f"moat ctl user grant-role {name} {role}")


def install_backup_files(operator):
    operator.shell.sh("install -g moat-backup -m 640 pki/ca.pem /etc/moat/ca.pem\n"
                      "install -g moat-backup -m 640 pki/issued/backup/cert.pem /etc/moat/backup.pem\n"
                      "install -g moat-backup -m 640 pki/issued/backup/key.pem /etc/moat/backup-key.pem")


def start_backup(operator):
    site = operator.site
    site.shell.sh("moat ctl role add reader && moat ctl role grant-permission reader read '' --prefix\n"
                  "moat ctl role add moat:snapshot")
    add_user(site, "backup", "reader")
    site.shell.sh("moat ctl user grant-role backup moat:snapshot\n"
                  f"export AWS_ACCESS_KEY_ID={buckets.KEY_ID} AWS_SECRET_ACCESS_KEY={buckets.SECRET}")
    install_backup_files(operator)
    options, = blocks(BACKUP, "Back up a cluster that came from etcd", language="text")
    operator.values["--config /etc"] = f"{options.text.strip()} {operator.values['--config /etc']}"
    operator.run(*blocks(BACKUP, "Start the backup")[1:])


def prepare_empty(operator, old=(), new=()):
    """The old machines still have their data, and the new machines have none."""
    stop, rename = blocks(REPLACE, "Prepare an empty server")
    if new:
        replace_machines(operator.site, *new)
    for host in new:
        install(operator.site, host)
    operator.run(stop, on=[*old, *new])
    for host in old:
        operator.run(rename, on=[host])


def lose_member(operator, steps):
    site = operator.site
    change, start = steps
    prepare_empty(operator, new=["etcd-3"])
    printed = [line for line in operator.run(change).splitlines() if line.startswith("ETCD_")]
    site.sh("etcd-3", f"cat >>{SETTINGS} <<'END'\n" + "\n".join(printed) + "\nEND")
    operator.run(start)


def lose_listed_member(operator):
    """The cluster has a members file by now."""
    _, start = blocks(REPLACE, "Replace a member of a cluster that came from etcd")
    prepare_empty(operator, old=["etcd-3"])
    has(operator.site.shell.fails("moat ctl member remove etcd-3"), "--members-file")
    operator.run(start)


def lose_client(operator, steps):
    site = operator.site
    site.shell.sh("moat ctl role add app && moat ctl role grant-permission app readwrite /app/ --prefix\n"
                  "moat pki issue app-2 --profile client")
    add_user(site, "app", "app")
    put = "ETCDCTL_CERT=pki/issued/{0}/cert.pem ETCDCTL_KEY=pki/issued/{0}/key.pem moat ctl put /app/client 1"
    site.shell.sh(put.format("app"))
    operator.run(*steps)
    has(site.shell.fails(put.format("app")), "permission denied")
    site.shell.sh(put.format("app-2"))


def delete_keys(operator, steps):
    operator.shell.sh("cp /etc/own-ca/root*.pem .")
    *find, put_back = steps
    as_root = put_back.text.replace("--yes", "--yes --cert root.pem --cert-key root-key.pem")
    undo_deletion(operator, *find, put_back._replace(text=as_root))


def lose_backup(operator, steps):
    _, connect = steps
    lose_backup_machine(operator)
    install_backup_files(operator)
    continue_backup(operator, connect)


def lose_quorum(operator, steps):
    site = operator.site
    start, = steps
    site.switch_off("etcd-2", "etcd-3")
    take = blocks(REPLACE, "Recover from the loss of a quorum")[0]
    operator.run(take, values={"stop moat": "stop etcd", "start moat": "start etcd"})
    site.sh("etcd-1", "ETCDCTL_ENDPOINTS=https://etcd-1:2379 moat ctl put /alone yes")
    site.boot("etcd-2", "etcd-3")
    prepare_empty(operator, old=["etcd-2"], new=["etcd-3"])
    use_members_file(site, MEMBERS, SETTINGS, "ini")
    operator.run(start, on=MEMBERS)


def lose_everything(operator, steps):
    site = operator.site
    extract, restore, start = steps
    prepare_empty(operator, new=MEMBERS)
    site.shell.sh("scp -p /etc/moat/restore.key root@etcd-1:")
    operator.reach_bucket("etcd-1")
    operator.run(extract, restore)
    use_members_file(site, MEMBERS, SETTINGS, "ini")
    operator.run(start, on=MEMBERS)
    await_voters(site.shell, MEMBERS)
    check(await_backup(site.shell) > 2 * 10**9, "the revision was not raised")


def move_after_write(operator, compare, tens):
    """etcd-2 lacks the last write, and etcd-1 is killed before it can store that write in its database."""
    site = operator.site
    site.sh("etcd-1", "moat ctl move-leader etcd-1")
    site.sh("etcd-2", "systemctl stop etcd")
    operator.writes += 1
    site.sh("etcd-1", f"until moat ctl put /app/count {operator.writes}; do sleep 0.1; done\n"
                      "kill -KILL $(cat /run/host/etcd.pid)")
    renumber(site, tens)
    check(operator.compare_reports(compare) != "etcd-2", "the outdated member was chosen")


def restore_database(operator, compare):
    """A killed member's database file also works as a snapshot, and has every acknowledged write."""
    site = operator.site
    move_after_write(operator, compare, 2)
    prepare_empty(operator, old=MEMBERS)
    site.sh("etcd-1", "cd /var/lib/etcd && etcdutl snapshot restore default/member.old/snap/db "
                      "--skip-hash-check --data-dir default --bump-revision 1000000000 --mark-compacted && "
                      "chown -R etcd: default")
    site.on(MEMBERS, "systemctl start etcd")


def lose_addresses(operator, steps):
    site = operator.site
    compare, take, _ = blocks(REPLACE, "Change the addresses of all members")
    restart, = blocks(REPLACE, "Recover the quorum of a cluster that came from etcd")
    renumber(site, 3)  # the URLs have host names, so the members find each other again
    check_cluster(operator)
    restore_database(operator, compare)
    check_cluster(operator)
    move_after_write(operator, compare, 1)
    operator.run(take)
    site.on(MEMBERS, f"sed -i 's|//etcd-|//10.0.0.1|; /ETCD_MEMBERS_FILE/d' {SETTINGS}")
    operator.run(*steps)
    prepare_empty(operator, old=MEMBERS[1:])
    use_members_file(site, MEMBERS, SETTINGS, "ini")
    site.on(MEMBERS, "sed -i 's|//etcd-|//10.0.0.1|' /etc/moat/members")
    operator.run(restart, on=MEMBERS)
    await_voters(site.shell, MEMBERS)
    has(site.shell.sh("moat ctl member list"), *(f"https://10.0.0.1{n}:2380" for n in (1, 2, 3)))


LOSSES = {"A client's machine or certificate": lose_client,
          "Keys that were deleted by mistake": delete_keys,
          "The bucket's credentials": lose_credentials,
          "The backup's machine": lose_backup,
          "One member": lose_member,
          "Two of three members (the quorum)": lose_quorum,
          "All machines": lose_everything,
          "All addresses (they have changed)": lose_addresses,
          "`restore.key`": lose_restore_key}


@test("the table recovers a cluster that came from etcd from every loss", tier="ci")
def every_loss(scratch):
    site = switched_cluster(scratch)
    operator = Operator(site, buckets.Mock(scratch), OTHER)
    operator.check_losses(LOSSES)
    site.on(MEMBERS, "test ! -e /etc/moat/setup.json && systemctl is-active etcd")
    said = site.run("etcd-1", "moat doctor etcd")[2]
    has(said, "systemctl restart etcd.service")
    check("enable --now" not in said and "migrate-from-etcd" not in said, said)
    has(site.run("etcd-1", "moat recover report")[2], "in use", "systemctl stop etcd.service")
    site.shell.sh("moat ctl put /app/count 0")
    start_backup(operator)
    for loss, function in LOSSES.items():
        operator.survive(loss, function)
        check_cluster(operator)
    lose_listed_member(operator)
    check_cluster(operator)
