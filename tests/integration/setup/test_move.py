"""--address moves a member, which keeps its ID and its data."""

import json
import random
import re

from harness import TIER, check, has, knob, same, test, wait_for
from hosts import Site
from invited import CA, Local, form, suggested, tokens_in
from previous_release import LATEST, require
from quorum_howto import take_newest
from routes import both_routes
from sshlab import WAIT_S

RUNNING = "The server runs until"
MOVED = "and its old issuer is revoked"
KILLS = min(knob("MOAT_SETUP_KILLS", 2), 20)


def members(listed):
    return {m["name"]: (m["ID"], *m["peerURLs"], *m["clientURLs"]) for m in json.loads(listed)["members"]}


def issuers(listed, name):
    """The number of the member's issuers that are not revoked."""
    return sum(i.get("name") == name and i["state"] != "revoked" for i in json.loads(listed)["issued"])


def renumber(site, number):
    """Give a host the address 10.0.0.1N instead of 10.0.0.N."""
    site.lab.sh(f"ssh -O exit root@etcd-{number}; ip -n etcd-{number} address flush eth &&"
                f"ip -n etcd-{number} address add 10.0.0.1{number}/24 dev eth &&"
                f"sed -i 's/^10.0.0.{number} /10.0.0.1{number} /' /etc/hosts")


def grow(cluster, count, options, join_options=""):
    """Members in the foreground, named m1, m2 and so on, at 10.7.0.1, 10.7.0.2 and so on."""
    cluster.lab.sh("for i in $(seq 9); do ip address add 10.7.0.$i/32 dev lo; done")
    cluster.sh("echo secret >passphrase")
    cluster.init(count, f"--name m1 --address 10.7.0.1 {options}")
    for i, token in enumerate(cluster.tokens, 2):
        cluster.start(f"moat join --dir m{i} --name m{i} --address 10.7.0.{i} {token} "
                      f"--client-port {i}2379 --peer-port {i}2380 {join_options}")
    for program in cluster.programs:
        program.logs(RUNNING)
    cluster.sh("moat ctl put a kept")
    return cluster


def local(scratch, count, options=""):
    return grow(Local(scratch), count, options)


@both_routes("under systemd, members with and without the CA move, whether their old address exists or not",
             tier="soak")
def under_systemd(scratch):
    site = Site(scratch, "etcd-1", "etcd-2", "etcd-3")
    form(site, "etcd-1", "etcd-2", "etcd-3")
    before = members(site.sh("etcd-3", "moat ctl member list -w json"))
    site.sh("etcd-2", "printf '# mine\\nlisten-metrics-urls: http://10.0.0.2:2381\\n' "
                      ">>/etc/moat/moat.yaml && ip address add 10.0.0.12/24 dev eth")
    config, key = (site.sh("etcd-2", f"cat /etc/moat/{name}") for name in ("moat.yaml", "pki/key.pem"))
    has(site.sh("etcd-2", "moat join --address 10.0.0.12"), MOVED)
    same(site.sh("etcd-2", "cat /etc/moat/moat.yaml"), config.replace("10.0.0.2:", "10.0.0.12:"))
    check(site.sh("etcd-2", "cat /etc/moat/pki/key.pem") != key, "the key is not new")
    same(json.loads(site.sh("etcd-2", "moat join --address 10.0.0.12 -w json"))["changed"], False)
    renumber(site, 1)
    same(json.loads(site.sh("etcd-1", "moat init --address 10.0.0.11 -w json"))["changed"], True)
    after = members(site.sh("etcd-3", "moat ctl member list -w json"))
    for name, host in (("etcd-1", "10.0.0.11"), ("etcd-2", "10.0.0.12")):
        same(after[name], (before[name][0], f"https://{host}:2380", f"https://{host}:2379"))
        same(issuers(site.sh("etcd-1", "moat pki list --all -w json"), name), 1)
        has(site.sh(name, "cat .config/moat/client.yaml"), host)
        has(site.sh("etcd-1", "cat /var/lib/moat-ca/cluster"), host)
    site.sh("etcd-3", "moat join --renew && moat ctl endpoint health")


@both_routes("when all addresses have changed, the printed steps keep a write that the CA's member lacks",
             tier="soak")
def all_changed(scratch):
    site = Site(scratch, "etcd-1", "etcd-2", "etcd-3")
    form(site, "etcd-1", "etcd-2", "etcd-3")
    site.sh("etcd-1", "systemctl stop moat")
    site.shell.sh("until ssh root@etcd-2 moat ctl put a kept; do sleep 0.1; done")
    for number in (1, 2, 3):
        renumber(site, number)
    advice = site.run("etcd-1", "moat init --address 10.0.0.11")[2]
    same(len(suggested(advice, "")), 2, advice)
    newest, said = take_newest(site, site.names, *suggested(advice))
    check(newest != "etcd-1", said)
    has(site.run("etcd-1", "moat recover take --yes --moved *.report")[2], "is more up to date")
    move, *invites = suggested(said, "  moat ")
    site.shell.sh(f"scp -3 root@etcd-1:/etc/moat/recovery.key root@{newest}:")
    recover_ca = re.search("run: (.*)", site.run(newest, move)[2])[1]
    site.sh(newest, recover_ca.replace("FILE", "recovery.key --yes"))
    site.sh(newest, move)
    for line in invites:
        site.sh(line.split()[-1], "moat join " + tokens_in(site.sh(newest, line + " --no-wait"))[0])
    for name in site.names:
        same(site.sh(name, "moat ctl endpoint health --cluster 2>&1").count("is healthy"), 3)
        has(site.sh(name, "moat ctl get a"), "kept")


@test("over SSH, the only voter moves after a recovery of the CA, and its clients learn the new host key",
      tier="ci")
def after_recovery(scratch):
    """The recovered CA has published nothing, so the server finds an outdated route in its store."""
    scratch.over_ssh = True
    site = Site(scratch, "etcd-1", "app-1")
    form(site, "etcd-1")
    token, = tokens_in(site.sh("etcd-1", "moat invite --no-wait --user app --write a"))
    site.sh("app-1", f"moat join {token} && moat ctl put a kept")
    site.sh("etcd-1", "systemctl stop moat-ca && systemctl stop moat")
    site.sh("etcd-1", "find /var/lib/moat-ca -mindepth 1 -delete")
    site.sh("etcd-1", "moat pki recover --recovery-key /etc/moat/recovery.key --yes")
    site.sh("etcd-1", "systemctl stop moat-ca")
    renumber(site, 1)
    said = site.sh("etcd-1", "moat init --address etcd-1")  # a client skips SSH for its own IP address
    has(site.sh("etcd-1", "moat ctl get a"), "kept")
    site.sh("app-1", re.search("On each client, run: (.*)", said)[1])
    has(site.sh("app-1", "moat ctl get a"), "kept")


@test("a member that reaches no other is advised to compare all members, not to keep its own data", tier="ci")
def advised(scratch):
    cluster = local(scratch, 2)
    for program in list(cluster.programs):
        cluster.stop(program)
    report, compare = suggested(cluster.fails("moat init --address 10.7.0.5"), "")
    for name, data in (("m1", ""), ("m2", " --data-dir m2/data")):
        cluster.sh(report.replace("$(hostname)", name) + data)
    has(cluster.sh(compare), "2 of 2 voting members", "moat recover take --moved m1.report m2.report")


@test("a single member whose address is gone moves as advised, and then to a host name and back",
      tier="ci")
def single(scratch, option=""):
    cluster = local(scratch, 1, option)
    cluster.enrol(f"--user app --read a {option}", "--dir app")
    member_id = members(cluster.sh("moat ctl member list -w json"))["m1"][0]
    cluster.stop(cluster.programs[0])
    cluster.lab.sh("ip address del 10.7.0.1/32 dev lo && echo 10.7.0.3 etcd.test >>/etc/hosts")
    has(cluster.fails("moat init"), "no longer an address", "moat init --address")
    for host in ("10.7.0.2", "etcd.test", "10.7.0.4"):
        init = cluster.start(f"moat init --address {host} {option}").logs(MOVED, RUNNING)
        same(members(cluster.sh("moat ctl member list -w json")),
             {"m1": (member_id, f"https://{host}:2380", f"https://{host}:2379")})
        cluster.sh(re.findall("On each client, run: (.*)", init.log())[0])
        has(cluster.sh("MOAT_CLIENT_DIR=app moat ctl get a"), "kept")
        same(issuers(cluster.sh("moat pki list --all -w json"), "m1"), 1)
        cluster.stop(init)


@test("a member moves with a CA that has a passphrase", tier="soak")
def passphrase(scratch):
    single(scratch, "--passphrase-file passphrase")


@test("a standby moves, but not to another member's address or a shared name, or while it runs", tier="ci")
def refusals(scratch):
    cluster = local(scratch, 1, "--san 10.7.0.9")
    token = cluster.invite("--member --standby")
    cluster.stop(cluster.start(f"moat join --name m2 --address 10.7.0.2 {token}").logs(RUNNING))
    has(cluster.fails("moat join --address 10.7.0.1"), "belongs to the member m1")
    has(cluster.fails("moat join --address 10.7.0.9"), "shared name")
    cluster.fails("moat join --address 10.7.1.1")
    standby = cluster.start(f"moat join --address 10.7.0.3 {token}").logs(MOVED, RUNNING)
    same(cluster.roles(), {"m1": "voter", "m2": "learner"})
    has(cluster.fails("moat join --address 10.7.0.4"), "already running", "stop that command first")
    check(standby.alive(), standby.log())


@both_routes("a standby follows the only voter to its new address; one of two voters does not move",
             tier="ci")
def two_members(scratch):
    site = Site(scratch, "one", "two")
    form(site, "one")
    site.sh("two", "moat join " + tokens_in(site.sh("one", "moat invite --member --standby --no-wait"))[0])
    site.sh("one", "ip address add 10.0.0.11/24 dev eth && moat init --address 10.0.0.11")
    site.sh("one", "moat ctl put a followed")
    get = "moat ctl get a --consistency s --endpoints https://10.0.0.2:2379"
    wait_for(lambda: "followed" in site.sh("one", get), WAIT_S, "the standby to follow the only voter")
    wait_for(lambda: site.run("one", "moat ctl member promote two")[0] == 0, WAIT_S, "the promotion")
    has(site.run("one", "moat init --address 10.0.0.1")[2], "would cost the quorum")
    site.sh("one", "moat ctl endpoint health --cluster")


def move_and_leave(cluster, *hosts):
    for host in hosts:
        cluster.stop(cluster.programs[-1])
        cluster.start(f"moat join --dir m3 --address {host}").logs(MOVED, RUNNING)
        has(cluster.sh("moat ctl endpoint health --cluster 2>&1"), host)
    cluster.sh("moat leave --dir m3 --yes")
    same(sorted(cluster.roles()), ["m1", "m2"])


@both_routes("a member moves to an IPv6 address and to a host name, but not to IPv4, and leaves", tier="ci")
def other_kinds(scratch):
    site = Site(scratch, "etcd-1", "etcd-2", "etcd-3")
    for number, name in enumerate(site.names, 1):
        site.sh(name, f"ip address add fd00::{number}/64 dev eth nodad")
    form(site, "etcd-1", "etcd-2", "etcd-3", options="--address fd00::1")
    if not site.over_ssh:  # through sshd, a peer's source address does not matter
        has(site.run("etcd-3", "moat join --address 10.0.0.3")[2], "between IPv4 and IPv6")
    site.sh("etcd-3", "ip address del fd00::3/64 dev eth && ip address add fd00::13/64 dev eth nodad")
    site.lab.write("/etc/hosts", "fd00::13 etcd.test\n", mode="a")
    for host in ("fd00::13", "etcd.test"):
        has(site.sh("etcd-3", f"moat join --address {host}"), MOVED)
        has(site.sh("etcd-1", "moat ctl endpoint health --cluster 2>&1"), host)
    site.sh("etcd-3", "moat leave --yes")


@test("members that connect through SSH move and leave", tier="ci")
def through_ssh(scratch):
    cluster = Local(scratch, "peer")
    cluster.lab.authorize("peer", cluster.lab.key("ann", "member"), "restrict,port-forwarding")
    cluster.lab.sshd()
    ssh = f"--ssh-url peer@%h --ssh-id .ssh/member --ssh-hostkey {cluster.lab.host_key.split()[1]}"
    move_and_leave(grow(cluster, 3, ssh, ssh), "10.7.0.4")


@test("a member moves during a rotation, which then finishes", tier="ci")
def rotating(scratch):
    cluster = local(scratch, 3, "--recovery-key key")
    has(cluster.sh("moat pki rotate-ca --recovery-key key --yes"), "grace period lasts until")
    cluster.stop(cluster.programs[-1])
    cluster.start("moat join --dir m3 --address 10.7.0.4").logs(MOVED, RUNNING)
    cluster.sh("moat pki rotate-ca --grace 0s && moat join --renew && moat ctl endpoint health --cluster")
    move_and_leave(cluster, "10.7.0.5")


@test("the attendant revokes the old issuer of an unfinished move, and another move corrects the address",
      tier="ci")
def corrected(scratch):
    cluster = local(scratch, 3)
    old = cluster.sh("openssl x509 -noout -serial -in m3/pki/cert.pem").strip().partition("=")[2]
    cluster.stop(cluster.programs[-1])
    wrong = cluster.start("moat join --dir m3 --behind-nat --address 10.7.1.1")
    wait_for(lambda: old in cluster.sh(f"openssl crl -noout -text -in {CA}/members-crl.pem"), WAIT_S,
             "the revocation")
    if TIER == "soak":
        same(wrong.process.wait(3 * WAIT_S), 1)
        wrong.logs("cannot connect to https://10.7.1.1", "another --address")
    wrong.kill()
    cluster.start("moat join --dir m3 --behind-nat=false --address 10.7.0.3").logs(MOVED, RUNNING)
    cluster.sh("moat ctl endpoint health --cluster")
    same(issuers(cluster.sh("moat pki list --all -w json"), "m3"), 1)


@test("members that the previous release has set up can move, and return to that release", tier="ci")
def upgraded(scratch):
    site = Site(scratch, "etcd-1", "etcd-2", "etcd-3", program=require(LATEST))
    form(site, "etcd-1", "etcd-2", "etcd-3")
    site.on(site.names, "ln -sf /run/lab/bin/moat /run/host/moat && systemctl restart moat")
    site.sh("etcd-1", "systemctl restart moat-ca && moat ctl put a 1 --command-timeout 30s")
    for number, command in ((2, "join"), (1, "init")):
        renumber(site, number)
        has(site.sh(f"etcd-{number}", f"moat {command} --address 10.0.0.1{number}"), MOVED)
        same(issuers(site.sh("etcd-1", "moat pki list --all -w json"), f"etcd-{number}"), 1)
    site.sh("etcd-1", "moat ctl endpoint health --cluster")
    site.sh("etcd-3", "moat leave --yes")
    site.on(site.names, "ln -sf /run/lab/installed /run/host/moat")
    site.on(site.names[:2], "systemctl restart moat")
    site.sh("etcd-1", "systemctl restart moat-ca && moat ctl put a 2 --command-timeout 30s && moat init")
    site.sh("etcd-2", "moat join && moat join --renew")
    site.sh("etcd-3", "moat join " + tokens_in(site.sh("etcd-1", "moat invite --member --no-wait"))[0])
    same(site.sh("etcd-3", "moat ctl endpoint health --cluster 2>&1").count("is healthy"), 3)


def killed_at(call):
    calls = "?rename,?renameat,renameat2"
    return f"strace -qq -o /dev/null -e '{calls}' -e 'inject={calls}:signal=KILL:when={call}' "


@test("a member cannot collect issuers by abandoning moves", tier="ci")
def abandoned(scratch):
    cluster = local(scratch, 1)
    cluster.lab.needs("strace", "faketime")
    token = cluster.invite("--member --standby")
    cluster.stop(cluster.start(f"moat join --dir m2 --name m2 --address 10.7.0.2 {token}").logs(RUNNING))
    for host in ("10.7.0.3", "10.7.0.4"):
        same(cluster.start(killed_at(1) + f"moat join --dir m2 --address {host}").ends(), -9)
        same(issuers(cluster.sh("moat pki list --all -w json"), "m2"), 2)
    cluster.start("faketime -f +11m moat pki attend", FAKETIME_DONT_FAKE_MONOTONIC="1")
    wait_for(lambda: issuers(cluster.sh("moat pki list --all -w json"), "m2") == 1, WAIT_S, "the revocation")
    cluster.sh(f"openssl verify -no_check_time -crl_check -CRLfile {CA}/members-crl.pem "
               f"-CAfile {CA}/members.pem m2/pki/cert.pem")
    cluster.sh("moat pki names --san etcd.test")
    same(issuers(cluster.sh("moat pki list --all -w json"), "m2"), 2)  # the kept key gets the name


def killed(scratch, count, command):
    cluster = local(scratch, count)
    cluster.lab.needs("strace")
    name = f"m{count}"
    running = cluster.programs[-1]
    for turn, call in enumerate(random.Random(1).sample(range(1, 21), KILLS)):
        cluster.stop(running)
        line = f"{command} --name {name} --address 10.7.0.{5 + turn % 2}"
        traced = cluster.start(killed_at(call) + line)
        wait_for(lambda p=traced: not p.alive() or RUNNING in p.log(), WAIT_S, "the kill")
        traced.kill()
        running = cluster.start(line).logs(RUNNING)
        has(cluster.sh("moat ctl endpoint health --cluster 2>&1 && moat ctl get a"), line.split()[-1], "kept")
        same(issuers(cluster.sh("moat pki list --all -w json"), name), 1)


test("the killed move of a single member can be repeated", tier="ci")(lambda s: killed(s, 1, "moat init"))
test("the killed move of a joined member can be repeated", tier="soak")(
    lambda s: killed(s, 3, "moat join --dir m3"))
