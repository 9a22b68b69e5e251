"""docs/howto/recovery.md for a cluster from `moat init`: every loss in its table, on four clusters."""

import re

import buckets
from backup_howto import MEMBERS, PAGE as BACKUP, await_backup
from backup_losses import (continue_backup, lose_backup_machine, lose_credentials, lose_restore_key,
                           undo_deletion)
from harness import WAIT_S, check, has, same, wait_for
from hosts import Site
from howto import blocks
from init_site import REPLACE, members, voters
from invited import form, tokens_in, tokens_of
from losses import FROM_INIT, PAGE, Operator, renumber, replace_machines
from quorum_howto import install_unit
from routes import both_routes
from ssh_site import HEALTH, eventually

CLIENT = "app-1"


def check_cluster(operator):
    """Three voters have every earlier write, and the client and the backup use them."""
    site = operator.site
    wait_for(lambda: members(site, "etcd-3") == voters(*MEMBERS), WAIT_S, "three voters")
    site.on(MEMBERS, "moat ctl endpoint health --cluster")
    count = int(site.sh(CLIENT, "moat ctl get /app/count --print-value-only"))
    same(count, operator.writes)
    operator.writes += 1
    site.sh(CLIENT, f"moat ctl put /app/count {operator.writes}")
    await_backup(operator.shell)


def is_refused(site, directory):
    """Wait until etcd-3 refuses the certificate of a client directory on the admin host."""
    line = (f"moat ctl --endpoints https://127.0.0.1:2379 --insecure-skip-tls-verify --command-timeout 1s "
            f"--cert {directory}/cert.pem --key {directory}/key.pem get /app/count")
    site.shell.sh(f"scp -rp {directory} root@etcd-3:")
    wait_for(lambda: "remote error: tls" in site.run("etcd-3", line)[2], WAIT_S, "the refusal")


def steal(site, host, directory, name):
    site.shell.sh(f"scp -rp root@{host}:{directory} {name}")


def save_recovery_key(site, host, path):
    site.lab.write("recovery.key", site.sh(host, f"cat {path} && rm {path}"))
    site.shell.sh("chmod 600 recovery.key")


def give_recovery_key(site, host):
    site.shell.sh(f"scp -p recovery.key root@{host}:")


def stop_ca(site, host):
    """Deleting the attendant's heartbeat saves the wait for its silence."""
    site.sh(host, "systemctl stop moat-ca && moat ctl del /_moat/authority/alive")


def enrol_admin(operator):
    token, = tokens_in(operator.site.sh("etcd-1", "moat invite --no-wait --user admin --root"))
    operator.shell.sh(f"moat join {token}")


def rebuild_ca(operator, host):
    return operator.run(blocks(REPLACE, "Replace the CA's machine")[0], on=[host])


def replace(operator, ca, *hosts):
    """Replace lost members, one at a time. The host `ca` has the CA."""
    invite, join = blocks(REPLACE, "Replace a lost member")
    said = "".join(operator.run(invite, join, values={"etcd-1": ca, "etcd-3": host}) for host in hosts)
    operator.site.sh(ca, "moat ctl endpoint health --cluster")
    return said


def lose_member(operator, steps):
    steal(operator.site, "etcd-3", "/etc/moat/client", "member")
    replace_machines(operator.site, "etcd-3")
    operator.run(*steps)
    is_refused(operator.site, "member")


def lose_client(operator, steps):
    site = operator.site
    steal(site, CLIENT, ".config/moat", "client")
    replace_machines(site, CLIENT)
    operator.run(*steps)
    is_refused(site, "client")
    has(site.run(CLIENT, "moat ctl put /other 1")[2], "permission denied")


def delete_keys(operator, steps):
    undo_deletion(operator, *steps)


def lose_backup(operator, steps):
    site = operator.site
    site.shell.sh("cp -rL /home/moat-backup/.config/moat writer && cp -rL .config/moat admin")
    revoke, connect = steps
    lose_backup_machine(operator)
    operator.run(revoke)
    enrol_admin(operator)
    operator.run(blocks(BACKUP, "Start the backup")[0])
    continue_backup(operator, connect)
    is_refused(site, "writer")
    is_refused(site, "admin")


def approve(operator, said, hosts, machines, backup):
    values = {"BUNDLE": re.search(r"moat join --trust (\S+)", said)[1]}
    operator.run(machines, on=[*hosts, CLIENT, "admin"], values=values)
    operator.run(backup, values=values)


def lose_recovery_key(operator, steps):
    seal, *trust = steps
    approve(operator, operator.run(seal), MEMBERS, *trust)
    operator.site.shell.sh("mv recovery.key former.key")
    save_recovery_key(operator.site, "etcd-1", "new-recovery.key")
    operator.site.sh(CLIENT, "moat join --renew")


def lose_ca(operator, steps):
    """Afterwards, etcd-2 has the CA."""
    site = operator.site
    stop_ca(site, "etcd-1")
    replace_machines(site, "etcd-1")
    site.shell.sh("scp -p former.key root@etcd-2:")
    has(site.run("etcd-2", "moat pki recover --recovery-key former.key --yes")[2], "not the recovery key")
    give_recovery_key(site, "etcd-2")
    operator.run(*steps)
    replace(operator, "etcd-2", "etcd-1")


def lose_quorum(operator, steps):
    """The CA's machine is among the lost members. Afterwards, etcd-1 has the CA."""
    site = operator.site
    # etcd-1 was replaced only seconds ago. Over SSH, a client that lacks its host key would know no survivor.
    operator.shell.sh("runuser -u moat-backup -- moat join --renew")
    stop_ca(site, "etcd-2")
    site.sh("etcd-1", "moat ctl get /app/count")
    replace_machines(site, "etcd-2", "etcd-3")
    give_recovery_key(site, "etcd-1")
    take, rebuild, *replace_one = steps
    has(operator.run(take), "`moat join --renew` on each client")
    site.sh("etcd-1", "moat ctl put /alone yes")
    check(site.run("etcd-1", "systemctl is-active moat-ca")[0] != 0, "the survivor has an attendant")
    has(operator.run(rebuild, *replace_one), "revokes its certificates: moat invite --member --replace NAME")
    operator.run(*replace_one, values={"etcd-2": "etcd-3"})
    operator.run(*blocks(REPLACE, "Update the clients"))


def lose_key_and_ca(operator, steps):
    """Afterwards, etcd-2 has the CA."""
    site = operator.site
    steal(site, "etcd-1", "/var/lib/moat-ca/issued/moat-ca", "attendant")
    stop_ca(site, "etcd-1")
    replace_machines(site, "etcd-1")
    recover, listing, rotate = steps
    approve(operator, operator.run(recover), MEMBERS[1:], *blocks(PAGE, "Replace the recovery key")[1:])
    replace(operator, "etcd-2", "etcd-1")
    listed = operator.run(listing)
    adopted = [re.search(r"\b[0-9a-f]{8}\b", line)[0] for line in listed.splitlines() if "adopted" in line]
    operator.run(rotate, values={"IDS": ",".join(adopted)})
    site.on([*MEMBERS, CLIENT], "moat join --renew")
    operator.shell.sh("moat join --renew && runuser -u moat-backup -- moat join --renew\n"
                      "runuser -u moat-backup-drill -- moat join --renew")
    site.sh("etcd-2", "moat pki rotate-ca --recovery-key /etc/moat/recovery.key --yes --grace 0")
    wait_for(lambda: site.run("etcd-2", "test -e /var/lib/moat-ca/rotation")[0], WAIT_S, "the rotation's end")
    save_recovery_key(site, "etcd-2", "/etc/moat/recovery.key")
    is_refused(site, "attendant")


def redirect_clients(operator, said):
    """Run the printed command on the clients, and give its options to the backup's accounts."""
    renew = re.search(r"moat join --renew (.*)", said)
    same("--ssh-route" in renew[1], operator.site.over_ssh, renew[0])
    operator.site.sh(CLIENT, renew[0])
    operator.shell.sh(renew[0])
    options = {"--endpoints https://10.0.0.4:2379": renew[1]}
    operator.run(*blocks(BACKUP, "Change the endpoints"), values=options)


def stop_after_write(operator, newest, outdated):
    """The member `outdated` lacks the last write. `newest` leads, so no other member has more."""
    site = operator.site
    site.sh(newest, f"moat ctl move-leader {newest}")
    site.sh(outdated, "systemctl stop moat")
    operator.writes += 1
    site.sh(newest, f"until moat ctl put /app/count {operator.writes}; do sleep 0.1; done")
    site.sh("etcd-3", "systemctl stop moat")


def lose_addresses(operator, steps):
    """First the member from `moat init` is chosen, which has the CA. Then a member without the CA is."""
    site = operator.site
    compare, take, move = steps
    for host in MEMBERS:
        install_unit(site, host)
    give_recovery_key(site, "etcd-2")
    joined = {"etcd-1": "etcd-2", "etcd-2": "etcd-1", "10.0.0.11": "10.0.0.22", "moat init": "moat join"}
    for tens, newest, outdated, values in ((1, "etcd-1", "etcd-2", {}), (2, "etcd-2", "etcd-1", joined)):
        lacks_ca = newest != "etcd-1"
        if lacks_ca:
            stop_ca(site, outdated)
        stop_after_write(operator, newest, outdated)
        renumber(site, tens)
        check(operator.compare_reports(compare, newest) != outdated, "the outdated member was chosen")
        operator.run(take, values=values)
        if lacks_ca:
            rebuild_ca(operator, newest)
        said = operator.run(move, values=values)
        replace(operator, newest, outdated, "etcd-3")
        redirect_clients(operator, said)
        has(site.sh("etcd-3", "moat ctl member list"), *(f"//10.0.0.{tens}{n}:2380" for n in (1, 2, 3)))
        check_cluster(operator)


def lose_everything(operator, steps):
    site = operator.site
    steal(site, "etcd-3", "/etc/moat/client", "former")
    replace_machines(site, *MEMBERS)
    give_recovery_key(site, "etcd-1")
    site.shell.sh("scp -p /etc/moat/restore.key root@etcd-1:")
    operator.reach_bucket("etcd-1")
    _, init, *joins, _ = steps
    operator.run(init)
    restore = operator.waiting
    operator.run(*joins)
    redirect_clients(operator, restore.log())
    is_refused(site, "former")


# Each group of losses happens to one cluster, in this order.
MACHINES = {"One member": lose_member,
            "A client's machine or certificate": lose_client,
            "Keys that were deleted by mistake": delete_keys,
            "The bucket's credentials": lose_credentials,
            "The backup's machine": lose_backup,
            "`restore.key`": lose_restore_key}
QUORUM = {"`recovery.key`, but not the CA": lose_recovery_key,
          "The CA's machine": lose_ca,
          "Two of three members (the quorum)": lose_quorum}
EVERYTHING = {"`recovery.key` and the CA": lose_key_and_ca,
              "All machines": lose_everything}
ADDRESSES = {"All addresses (they have changed)": lose_addresses}


def walk(scratch, losses):
    site = Site(scratch, *MEMBERS, CLIENT)
    operator = Operator(site, buckets.Mock(scratch), FROM_INIT)
    operator.check_losses([*MACHINES, *QUORUM, *EVERYTHING, *ADDRESSES])
    form(site, *MEMBERS)
    site.on(MEMBERS, "test -f /etc/moat/setup.json")
    same(site.run("etcd-2", "id moat-forward")[0] == 0, site.over_ssh)
    save_recovery_key(site, "etcd-1", "/etc/moat/recovery.key")
    token, = tokens_in(site.sh("etcd-1", "moat invite --no-wait --user app --write '/app/*'"))
    site.sh(CLIENT, f"moat join {token} && moat ctl put /app/count 0")
    enrol_admin(operator)
    operator.run(*blocks(BACKUP, "Start the backup")[:4])
    site.shell.sh(f"export AWS_ACCESS_KEY_ID={buckets.KEY_ID} AWS_SECRET_ACCESS_KEY={buckets.SECRET}")
    for loss, function in losses.items():
        operator.survive(loss, function)
        check_cluster(operator)


@both_routes("the table recovers a member, a client, deleted keys, and the backup's machine and secrets",
             tier="ci", nat="star")
def machines_and_secrets(scratch):
    walk(scratch, MACHINES)


@both_routes("the table recovers the recovery key, the CA, and the quorum together with the CA", tier="ci")
def quorum(scratch):
    walk(scratch, QUORUM)


@both_routes("the table recovers the CA without its key, and all machines", tier="ci")
def everything(scratch):
    walk(scratch, EVERYTHING)


@both_routes("the table recovers from a change of all addresses, with and without the CA", tier="ci")
def addresses(scratch):
    walk(scratch, ADDRESSES)


@both_routes("members with host names need only new DNS records", tier="soak")
def host_names(scratch):
    site = Site(scratch, *MEMBERS)
    init = site.start("etcd-1", "moat init --address etcd-1")
    joins = [site.start(host, f"moat join --address {host} {token}")
             for host, token in zip(MEMBERS[1:], tokens_of(init, 2))]
    for program in (*joins, init):
        same(program.ends(), 0, program.log())
    renumber(site)
    for host in MEMBERS:
        eventually(site, host, HEALTH)
