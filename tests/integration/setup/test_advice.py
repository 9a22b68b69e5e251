"""After a mistake or a repetition, the setup commands name the cause and the command to run."""

import json

from harness import check, has, same, test, wait_for
from hosts import Site
from invited import Local, suggested
from sshlab import WAIT_S


@test("a suggested command keeps its numbers, and commas are advised only for a list")
def command_lines(scratch):
    cluster = Local(scratch)
    has(cluster.fails("moat init --members 5 --peer-port 4380 --address 10.0.0.99"),
        "--members 5", "--peer-port 4380")
    for line, advice in (("revoke app --machine 6111e2ac", 'omit "app"'), ("names etcd.test", "--san NAME"),
                         ("revoke a b", '"b" is not expected'), ("names --san a b", "commas")):
        status, _, err = cluster.lab.run(f"moat pki {line}", "ann")
        same((status, advice in err, "commas" in err), (2, True, advice == "commas"), err)


@test("join and leave print the machine ID that revoke needs", tier="ci")
def machine_ids(scratch):
    cluster = Local(scratch).form(1)
    old = json.loads(cluster.enrol("--user app --read a", "--dir app -w json"))["machine_id"]
    join = f"moat join --dir app -w json {cluster.invite('--user app --read a')}"
    _, out, err = cluster.lab.run(join, "ann")
    new = json.loads(out)["machine_id"]
    same(json.loads(out)["replaced_machine_id"], old)
    has(err, f"machine ID is {new}", f"moat pki revoke --machine {old}")
    check("replaced" not in cluster.sh(f"{join} 2>&1"), "a repeated join has replaced the key")
    has(cluster.fails(f"moat pki revoke {old}"), f"--machine {old}")
    for changed in (True, False):
        same(json.loads(cluster.sh(f"moat pki revoke --machine {old} -w json"))["changed"], changed)
    cluster.sh("MOAT_CLIENT_DIR=app moat ctl get a")
    has(cluster.sh("moat leave --dir app --yes"), f"--machine {new}")


@test("a client reports its revoked certificate, and not the endpoint that is down", tier="ci")
def revoked_and_down(scratch):
    cluster = Local(scratch).form(1)
    cluster.enrol("--user app --read a", "--dir app")
    cluster.sh("moat pki revoke app")
    get = ("moat ctl get a --command-timeout 500ms --cacert app/servers.pem --cert app/cert.pem "
           "--key app/key.pem --endpoints https://127.0.0.1:2379,https://127.0.0.1:4379")
    wait_for(lambda: "revoked" in cluster.lab.run(get, "ann")[2], WAIT_S, "the cause")


@test("init lists all endpoints, and doctor, init and join advise the move to a new address", tier="ci")
def new_address(scratch):
    site = Site(scratch, "one", "two")
    init = "moat init --members 2 --no-wait -w json"
    joined = site.sh("two", "moat join -w json " + json.loads(site.sh("one", init))["tokens"][0])
    same(*(sorted(json.loads(result)["endpoints"]) for result in (site.sh("one", init), joined)))
    for host, wrong, right in (("one", "join", "init"), ("two", "init", "join")):
        same(suggested(site.run(host, f"moat {wrong} --address 10.0.0.12")[2])[0],
             f"moat {right} --address 10.0.0.12")
    site.lab.sh("ssh -O exit root@two; ip -n two address flush eth &&"
                "ip -n two address add 10.0.0.12/24 dev eth")
    doctor = "moat doctor --command-timeout 1s"
    for line in ("moat init", doctor, f"systemctl stop moat; {doctor}"):
        has(site.run("10.0.0.12", f"{line} 2>&1")[1], "moat join --address 10.0.0.12")


@test("init explains that it has adopted nothing, a mount point, and lost output", tier="ci")
def surroundings(scratch):
    site = Site(scratch, "one")
    has(site.sh("one", "moat init --members 1 --adopt"), "--adopt found no data in /var/lib/moat")
    err = site.run("one", "moat init | true")[2]
    check("Success" not in err and "No such" not in err, err)
    site.sh("one", "moat leave --force --yes")
    has(site.run("one", "moat init --members 1")[2], "/var/lib/moat-ca", "is a mount point")
    site.sh("one", "mv /var/lib/moat-ca/* /var/backups && moat init --members 1")
