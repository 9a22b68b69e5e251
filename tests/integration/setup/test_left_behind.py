"""Machines and CA directories that a rotation or a recovery has left behind, and the advice for them."""

import json
import re

from harness import check, has, same, test, wait_for
from hosts import Site
from invited import CA, Local, form, tokens_in
from routes import both_routes
from sshlab import WAIT_S

ROTATE = "moat pki rotate-ca --recovery-key key --yes --grace 0"


def status(cluster):
    return json.loads(cluster.sh("moat pki rotate-ca --status -w json"))


def reaches(cluster, phase, reason=""):
    def reached():
        cluster.lab.run("moat join --renew", "ann")
        now = status(cluster)
        return now["phase"] == phase and reason in now.get("waits_for", "")

    wait_for(reached, WAIT_S, f"the phase {phase}")


def machines(cluster):
    return {m["user"]: m for m in json.loads(cluster.sh("moat pki list -w json"))["machines"]}


def with_admin(scratch, options="--recovery-key key"):
    cluster = Local(scratch, "bob").form(1, options)
    cluster.lab.sh(f"moat join {cluster.invite('--user admin --root')}", "bob")
    return cluster


def told(cluster, line):
    return "".join(cluster.lab.run(line, "bob")[1:])


@test("a rotation waits for a machine that is kept after the clients' phase", tier="ci")
def kept_late(scratch):
    cluster = with_admin(scratch, "")
    cluster.lose_ca()
    said = cluster.sh("moat pki recover --new-ca --recovery-key key --yes --force")
    has(said, "each account", "--keep")
    cluster.lab.sh(re.search(r"moat join --trust \S+", said)[0], "bob")
    ids = {user: m["id"] for user, m in machines(cluster).items()}
    has(cluster.fails(f"{ROTATE} --force"), f"--keep {ids['root']}")
    wait_for(lambda: f"--keep {ids['admin']}" in told(cluster, "moat pki list"), WAIT_S, "the advice")
    has(told(cluster, "moat join --renew"), "without --keep")
    cluster.sh(f"{ROTATE} --grace 1h --keep {ids['root']}")
    cluster.sh(f"chmod 500 {CA}/../*/pki")  # the member cannot store its new certificate
    command = cluster.start(ROTATE)
    reaches(cluster, "issuers", "does not present")
    command.kill()
    cluster.start(f"{ROTATE} --keep {ids['admin']}")
    reaches(cluster, "clients", "have not confirmed")
    wait_for(lambda: told(cluster, "moat join --renew") and not status(cluster)["unconfirmed"], WAIT_S, "bob")
    cluster.sh(f"chmod 700 {CA}/../*/pki && {ROTATE}")
    reaches(cluster, "none")
    cluster.lab.sh("moat ctl put k v && moat pki list", "bob")


@test("a machine that --force has locked out is listed, and delays no later rotation", tier="ci")
def locked_out(scratch):
    cluster = with_admin(scratch)
    has(told(cluster, "moat pki rotate-ca --status"), "run it where the CA is")
    has(cluster.sh("moat pki rotate-ca 2>&1 >/dev/null"), "step-by-step", "--recovery-key")
    has(cluster.sh(f"{ROTATE} --force").split("has finished")[-1], "locked out", "admin")
    same({user: m["state"] for user, m in machines(cluster).items()}, {"admin": "locked-out", "root": "good"})
    has(told(cluster, "moat join --renew"), "moat invite --user admin", "--root")
    cluster.start(f"{ROTATE} --again").logs("1/4")
    reaches(cluster, "none")


@both_routes(
    "a former CA directory is called superseded, and a new enrolment repairs both client directories",
    tier="ci")
def former_holder(scratch):
    site = Site(scratch, "etcd-1", "etcd-2")
    has(site.run("etcd-1", "moat invite --user app")[2], "Move to moat's CA")
    form(site, "etcd-1", "etcd-2")
    site.lab.sh("ssh root@etcd-1 cat /etc/moat/recovery.key | ssh root@etcd-2 'cat >key'")
    site.sh("etcd-2", "moat pki recover --recovery-key key --yes --force")
    has(site.sh("etcd-1", "moat join --renew && moat pki list 2>&1"), "is superseded")
    said = site.run("etcd-1", "moat doctor")[1]
    check("ca-superseded" in said and "enable --now moat-ca" not in said, said)
    same(site.run("etcd-2", "moat pki list")[2], "")
    token = tokens_in(site.sh("etcd-2", "moat invite --no-wait --user etcd-2-admin"))[0]
    site.sh("etcd-2", f"moat join {token} && cmp .config/moat/key.pem /etc/moat/client/key.pem && "
                      "MOAT_CLIENT_DIR=/etc/moat/client moat ctl put k v")
