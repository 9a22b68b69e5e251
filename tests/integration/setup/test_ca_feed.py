"""What a member accepts from the keys below /_moat/, and its connections when its CAs change."""

import concurrent.futures
import http.client
import json
import threading

import h2
from harness import check, has, same, test, wait_for
from named_members import Named, context
from sshlab import WAIT_S

TRUST, SEALED, ALIVE = (f"/_moat/authority/{name}" for name in ("trust", "sealed", "alive"))
ISSUER = "/_moat/cert/a"
STORED = "data/fixtures/authority"
KEY = "--recovery-key a/recovery.key --yes"


def unattended(scratch):
    cluster = Named(scratch).form(1)
    member = cluster.members[0]
    wait_for(lambda: cluster.get(ALIVE) and "by_hand" not in cluster.get(SEALED), WAIT_S, "the heartbeat")
    cluster.restart_unattended()
    awaits_copy(cluster)
    return cluster, member


def awaits_copy(cluster):
    wait_for(lambda: cluster.get(SEALED) in cluster.members[0].read(STORED), WAIT_S, "the stored copy")


@test("a member adopts each newer issuer, and no older, forged or revoked one", tier="ci")
def issuers(scratch):
    cluster, member = unattended(scratch)
    cluster.sh("for n in 1 2 3; do moat pki names --dir a/ca --san $n.test && cp a/ca/issued/a/cert.pem a/$n;"
               "done")
    starts = cluster.sh("for n in 1 2 3; do openssl x509 -noout -startdate -in a/$n; done")
    same(len(set(starts.splitlines())), 3, starts)
    member.awaits_name("3.test")
    forged = cluster.sh("openssl x509 -in a/3 -signkey a/pki/key.pem")
    for value, why in ((member.read("2"), "is not newer"), (forged, "cannot verify the issuer"),
                       (member.read("pki/server-cert.pem"), "is not an issuer"), ("x", "has no certificate")):
        cluster.put(ISSUER, value)
        member.logs("pki.not_updated", why)
    cluster.sh("chmod a-w a/pki")
    cluster.pki("names --san 4.test")
    member.logs("pki.not_updated", "permission denied")
    newest = cluster.get(ISSUER)
    cluster.copy_ca("a/ca", "copy")
    cluster.sh("rm copy/cluster && moat pki revoke a --dir copy")
    cluster.put("/_moat/crl/members", cluster.sh("cat copy/members-crl.pem"))
    cluster.put(ISSUER, newest)
    member.logs("the issuer was revoked")
    same(member.read("pki/cert.pem"), member.read("3"))


@test("a member does not adopt an issuer that lacks its peer host")
def other_host(scratch):
    cluster = Named(scratch).form(1)
    cluster.sh("sed -i '/^initial-/s/10.77.0.1/10.77.0.9/' a/moat.yaml")
    cluster.restart_unattended()
    cluster.pki("names --san lb.test")
    cluster.members[0].logs("the issuer is not valid for the peer URL https://10.77.0.9")
    check(not cluster.members[0].presents("lb.test"), "the issuer was adopted")


@test("a member installs a new bundle once it can write, and ignores replayed, forged and deleted values",
      tier="ci")
def bundles(scratch):
    cluster, member = unattended(scratch)
    old = {key: cluster.get(key) for key in (TRUST, SEALED)}
    cluster.pki("crl")
    awaits_copy(cluster)
    cluster.put(SEALED, old[SEALED])
    member.logs("the sealed CA is outdated")
    cluster.sh("chmod a-w a/pki")
    rotation = cluster.start(f"moat pki rotate-ca --dir a/ca {KEY}")
    member.logs("ca.pem: permission denied")
    cluster.sh("chmod u+w a/pki")
    member.logs("tls.crl_updated", "CA 2")
    same(rotation.ends(), 0, rotation.log())
    awaits_copy(cluster)
    wait_for(lambda: member.read("pki/trust.pem") == cluster.get(TRUST), WAIT_S, "the pin")
    files = {name: member.read(name) for name in ("pki/trust.pem", "pki/ca.pem", "pki/members.pem", STORED)}
    same(files["pki/ca.pem"].count("BEGIN"), 2)
    other = cluster.start(f"moat init --members 1 {cluster.members[1].options}").logs("The server runs")
    cluster.stop(other)
    for key, value, why in ((SEALED, "x", "has not signed"), (TRUST, old[TRUST], "bundle is outdated"),
                            (TRUST, cluster.sh("cat b/ca/trust.pem"), "not signed with the recovery key")):
        cluster.put(key, value)
        member.logs("pki.not_updated", why)
    cluster.sh("moat ctl del --prefix /")
    member.logs("the key was deleted")
    same({name: member.read(name) for name in files}, files)


@test("moat_ca_attended is 0 without the attendant's lease, also after the keys are deleted and a restart",
      tier="ci")
def attended(scratch):
    cluster, member = unattended(scratch)
    attendant = cluster.lab.start("moat pki attend --dir a/ca", "ann").logs("ca.attending")
    wait_for(lambda: "\nmoat_ca_attended 1\n" in member.metrics(), WAIT_S, "the heartbeat")
    cluster.stop(attendant)
    cluster.sh(f"moat ctl del --prefix / && moat ctl put {ALIVE} forged")
    cluster.restart_unattended()
    has(member.metrics(), "\nmoat_ca_attended 0\n")
    cluster.sh(f"rm a/{STORED}")
    cluster.restart_unattended()
    check("moat_ca_attended" not in member.metrics(), "no attendant is expected")


def watch(tls):
    wire = h2.Wire("10.77.0.1:2379", preface=False)
    wire.socket = tls.wrap_socket(wire.socket, server_hostname="10.77.0.1")
    wire.send(h2.PREFACE + h2.frame(h2.SETTINGS, 0, 0))
    wire.settle().send(h2.request(1, "/etcdserverpb.Watch/Watch", flags=0))
    return wire


@test("a revoked client's connection is closed without a GOAWAY")
def revoked(scratch):
    cluster = Named(scratch).form(1)
    cluster.enrol("--ca-dir a/ca --user app --read '*'", "--dir app")
    wire = watch(context("app"))
    cluster.pki("revoke app")
    same(wire.ending(WAIT_S), "closed")


def write_until(stop, member, first):
    """Keep one connection, without retries. Read the files again only when the server asks to close it."""
    link = http.client.HTTPConnection(*member.address)
    link.sock = first
    written = 0
    while link.sock is first or not stop.is_set():
        for method in ("put", "range"):
            link.sock = link.sock or member.connect(context())
            link.request("POST", f"/v3/kv/{method}", '{"key": "aw=="}')
            response = link.getresponse()
            same(response.status, 200, response.read())
        written += 1
    link.close()
    return written


def waits_only_for_connections(cluster):
    waiting = json.loads(cluster.pki("rotate-ca --status -w json"))["unconfirmed"]
    said = cluster.pki("rotate-ca --status")
    return (all(client.get("connected_from") for client in waiting)
            and "restart it with the renewed files" in said and "renew, and then" not in said)


@test("connections from before a rotation lose no request, and are closed after it", tier="ci")
def drained(scratch):
    cluster = Named(scratch).form(3)
    old, stop = context(), threading.Event()
    wire = watch(old)
    pool = concurrent.futures.ThreadPoolExecutor(6)
    writers = [pool.submit(write_until, stop, m, m.connect(old)) for m in cluster.members * 2]
    try:
        cluster.pki(f"rotate-ca {KEY} --grace 1s")
        wait_for(lambda: waits_only_for_connections(cluster), 2 * WAIT_S, "root's renewal")
        cluster.pki("rotate-ca --force")
        check(wire.until(h2.GOAWAY, seconds=60), "the connection was closed without a GOAWAY")
        same(wire.until(h2.PUSH_PROMISE, seconds=WAIT_S), None)  # reads until the server closes
    finally:
        stop.set()
    written = sum(writer.result(WAIT_S) for writer in writers)
    same(json.loads(cluster.sh("moat ctl get k -w json"))["kvs"][0]["version"], written)
    cluster.stop(cluster.programs[2])  # its crl.pem has only the retired CA's list
    cluster.start("moat join --dir c").logs("is serving")
    cluster.sh("moat ctl endpoint health --cluster")
