"""Commands on a copy of a member's machine do not harm the original."""

import json

from harness import has, same, test, wait_for
from hosts import Site
from init_site import RUNNING, members, voters
from invited import Local, form, tokens_in
from routes import both_routes
from sshlab import DISK, WAIT_S

COPY = "runs on another machine"
FILES = "etc/moat var/lib/moat var/lib/moat-ca home/root"


def clone(site, number):
    """Give the last host the files of another host, whose server pauses meanwhile."""
    original = site.names[number - 1]
    site.sh(original, "systemctl stop moat-ca && systemctl stop moat")
    site.lab.sh(f"for d in {FILES}; do to={DISK}/10.0.0.{len(site.names)}/$d && "
                f"find $to -mindepth 1 -delete && cp -a {DISK}/10.0.0.{number}/$d/. $to || exit; done")
    if site.over_ssh:  # a copy also has the host keys, the forwarding account and its settings
        etc = f"{DISK}/10.0.0.{number}/etc"
        site.sh("clone", f"cd {etc} && cp -a ssh passwd group shadow /etc && systemctl reload ssh")


def refused(site, line, *texts):
    status, out, err = site.run("clone", line)
    same(status, 1, out + err)
    has(err, *texts)


def healthy(site, host, count):
    check = "moat ctl endpoint health --cluster 2>&1"
    wait_for(lambda: site.run(host, check)[1].count("is healthy") == count, WAIT_S, f"{count} members")


@both_routes("a clone cannot move, replace or remove its original, and joins as a new member after leave",
             tier="ci")
def member(scratch):
    site = Site(scratch, "one", "two", "three", "clone")
    form(site, "one", "two", "three")
    clone(site, 3)
    refused(site, "moat leave --yes", "may be a copy", "start the original")
    site.sh("three", "systemctl start moat")
    healthy(site, "three", 3)
    before = json.loads(site.sh("one", "moat ctl member list -w json"))["members"]
    token, = tokens_in(site.sh("one", "moat invite --member --no-wait"))
    for line in ("moat join", "moat join --address 10.0.0.4", f"moat join {token}"):
        refused(site, line, COPY, "moat leave")
    refused(site, "moat invite --member --replace three --no-wait", "three")
    site.sh("clone", "moat join --renew")
    has(site.sh("clone", "moat leave --yes"), COPY)
    site.sh("clone", "! grep -r 'PRIVATE KEY' ~ /etc/moat /var/lib/moat")
    same(json.loads(site.sh("three", "moat ctl member list -w json"))["members"], before)
    site.sh("clone", f"moat join {token}")
    same(members(site, "three"), voters(*site.names))
    healthy(site, "three", 4)


@both_routes("a clone of the CA's machine cannot move the only voter, and leave --force revokes nothing",
             tier="ci")
def with_ca(scratch):
    site = Site(scratch, "one", "clone")
    form(site, "one")
    clone(site, 1)
    site.sh("one", "systemctl start moat && systemctl start moat-ca")
    healthy(site, "one", 1)
    for line in ("moat init", "moat init --address 10.0.0.2"):
        refused(site, line, COPY, "moat leave")
    refused(site, "moat invite --member --replace one --no-wait", "is alive")
    has(site.sh("clone", "moat leave --yes --force"), COPY)
    token, = tokens_in(site.sh("one", "moat invite --member --no-wait"))
    site.sh("clone", f"moat join {token}")
    healthy(site, "one", 2)


@both_routes("a clone whose own server runs, under the same host name, does not remove its original",
             tier="soak")
def running(scratch):
    site = Site(scratch, "one", "two", "three", "clone")
    form(site, "one", "two")
    site.sh("three", "moat join --address three " +
            tokens_in(site.sh("one", "moat invite --member --no-wait"))[0])
    clone(site, 3)
    site.on(["three", "clone"], "systemctl start moat")
    healthy(site, "three", 3)
    refused(site, "moat join --address 10.0.0.4", COPY)
    site.sh("clone", "sed -i 's/\"address\"/\"behind_nat\":true,&/' /etc/moat/setup.json")
    for line in ("moat join --address 10.0.0.4", "moat leave --yes"):
        refused(site, line, "cannot find out", "systemctl stop moat")
    has(site.sh("clone", "moat leave --yes --force"), "stays in the cluster")
    healthy(site, "three", 3)


@test("a copy of a standby's directory, with the same address, cannot move or remove the standby",
      tier="soak")
def same_address(scratch):
    cluster = Local(scratch).form(1)
    own = "env MOAT_CLIENT_DIR=own moat"
    line = f"{own} join --dir b --name b"
    cluster.stop(cluster.start(f"{line} {cluster.invite('--member --standby')}").logs(RUNNING))
    cluster.sh("cp -a b copy")
    original = cluster.start(line).logs(RUNNING)
    wait_for(lambda: "not connected" not in cluster.sh("moat ctl level"), WAIT_S, "the standby")
    has(cluster.fails(f"{own} join --dir copy --address 127.0.0.2"), COPY)
    has(cluster.sh(f"{own} leave --dir copy --yes --force"), COPY)
    same((cluster.roles()["b"], original.alive()), ("learner", True))
    cluster.sh(f"{own} ctl put a 1")


@test("after leave on a copy of the first member's directory, only the copied CA is set aside", tier="ci")
def beside_ca(scratch):
    cluster = Local(scratch).form(1, "--dir a")
    cluster.sh("mkdir copy && cp -a a/setup.json a/moat.yaml a/pki a/client copy")
    cluster.copy_ca("a/ca", "copy/ca")
    said = cluster.sh("moat leave --dir copy --yes")
    has(said, COPY)
    token = cluster.invite("--member --standby --ca-dir a/ca")
    cluster.start(f"moat join --dir copy --name b {token}").logs(RUNNING)
    cluster.sh("test -e a/ca/record && test -e copy/ca.old/record && test ! -e copy/ca")
    same("unattended" in said, False, said)
