"""A tunnel endpoint stays with its device, and passes only to the device's replacement."""

import time
from pathlib import Path

from harness import check, has, same, test
from hub_site import KEYS, Site

FORWARD = "8001:localhost:81"
TAKEN = "another key owns this endpoint"
NAMED = 'permitlisten="8001"'
PUBLISH = "publish: ['tun/localhost:8001']"


def certify(lab, user, name, options="", ca="ca"):
    lab.sh(f"ssh-keygen -s .ssh/{ca} -I {name} -n tun {options} /home/{user}/.ssh/id_ed25519.pub")


def transfers():
    lines = Path("/var/lib/moat-hub/audit.log").read_text("utf-8").splitlines()
    return [line for line in lines if '"transfer"' in line]


@test("a revoked certificate's endpoint passes only to a certificate with the same CA and ID")
def revoked(scratch):
    lab = Site(scratch)
    lab.admit()
    cas = lab.write("/etc/ssh/cas", f"{lab.key('root', 'ca')}\n{lab.key('root', 'other')}\n")
    lines = f"TrustedUserCAKeys {cas}", f"RevokedKeys {lab.write('/etc/ssh/revoked', '')}"
    hub = lab.open(*lines, policy=PUBLISH)
    for user in ("ann", "bob"):
        certify(lab, user, "dev2")
    lab.serve("ann", "8001:localhost:80").kill()
    lab.shows("owner away")
    has(lab.refused("bob", FORWARD), TAKEN)
    ann = lab.serve("ann", "8001:localhost:80")
    lab.sh("cat /home/ann/.ssh/id_ed25519-cert.pub >>/etc/ssh/revoked")
    ann.logs("no longer authorized")
    for name, ca in (("dev3", "ca"), ("dev2", "other")):
        certify(lab, "bob", name, ca=ca)
        has(lab.refused("bob", FORWARD), TAKEN)
    same(transfers(), [])
    hub.kill()
    lab.open(*lines, policy=PUBLISH)
    lab.shows('"dev2"')
    certify(lab, "bob", "dev2")
    lab.serve("bob", FORWARD)
    same(lab.reaches(8001), b"b")
    has(transfers()[0], lab.fingerprint("ann"), lab.fingerprint("bob"), "localhost:8001")
    has(lab.sh("moat hub audit show"), "transfer")


@test("an expired certificate keeps its endpoint, even against a shared line, until a new key has its ID",
      tier="ci")
def expired(scratch):
    lab = Site(scratch)
    KEYS.write_text(f"cert-authority,{NAMED} {lab.key('root', 'ca')}\n", "ascii")
    hub = lab.open()
    certify(lab, "bob", "dev3")
    certify(lab, "ann", "dev2", f"-V 0x1:{int(time.time()) + 5:#x}")
    lab.serve("ann", "8001:localhost:80").logs("it has expired")
    has(lab.refused("bob", FORWARD), TAKEN)
    hub.kill()
    lab.open(policy=PUBLISH)
    lab.shows("published")
    lab.shows('"dev2"')
    has(lab.refused("bob", FORWARD), TAKEN)
    certify(lab, "bob", "dev2")
    lab.serve("bob", FORWARD)
    same(lab.reaches(8001), b"b")
    has(transfers()[0], "has expired")


@test("a key whose line names the port replaces a refused owner, but not an offline owner")
def named(scratch):
    lab = Site(scratch, bob=NAMED)
    lab.open()
    lab.serve("ann", FORWARD).kill()
    lab.shows("owner away")
    has(lab.refused("bob", FORWARD), TAKEN)
    has(lab.sh("moat hub check"), TAKEN)
    owner, successor, tunnel = "ann", "bob", lab.serve("ann", FORWARD)
    for options, notice in (('expiry-time="20200101"', "no longer authorized"),
                            ('permitlisten="8002"', "stopped forwarding")):
        lab.admit(**{owner: options, successor: NAMED})
        tunnel.logs(notice)
        check(TAKEN not in lab.run("moat hub check")[1], "hub check asks for a needless release")
        owner, successor, tunnel = successor, owner, lab.serve(successor, FORWARD)
    same(len(transfers()), 2)


@test("an empty or missing key file frees no endpoint, even beside another file; a deleted line does")
def blank(scratch):
    lab = Site(scratch)
    lab.write(f"{KEYS}2", lab.keys["bob"] + "\n", "tun")
    hub = lab.open()
    for clear in (lambda: KEYS.write_text("# generated\n", "ascii"), KEYS.unlink):
        ann = lab.serve("ann", FORWARD)
        clear()
        ann.logs("no longer authorized")
        has(lab.refused("bob", FORWARD), TAKEN)
        hub.kill()
        hub = lab.open()
        has(lab.refused("bob", FORWARD), TAKEN)
        hub.kill()
        lab.admit(ann="")
        hub = lab.open()
    Path(f"{KEYS}2").write_text("", "ascii")
    lab.admit(bob="")
    lab.shows("endpoints 0")


@test("the only invited device is replaced at once, and its revocation frees the endpoint")
def invited(scratch):
    lab = Site(scratch)
    lab.admit()
    lab.open()
    invite = "moat hub invite web --account tun --address server"
    for user, options in (("ann", "--listen 8001"), ("bob", "--replace")):
        lab.sh(f"{invite} {options} --key /home/{user}/.ssh/id_ed25519.pub")
        lab.serve(user, FORWARD)
    lab.sh("moat hub revoke web")
    lab.shows("endpoints 0")


@test("a stopped forward takes no endpoint that was transferred or reserved, and ends with its revoked key",
      tier="ci")
def stopped(scratch):
    lab = Site(scratch)
    lab.open()
    ann = lab.serve("ann", "8001:localhost:80")
    lab.admit(ann='permitlisten="9"', bob=NAMED)
    ann.logs("stopped forwarding")
    bob = lab.serve("bob", FORWARD)
    lab.admit(ann=NAMED, bob=NAMED)
    ann.logs(TAKEN)
    same(lab.sh("moat hub connect 8001"), "b")

    lab.admit(ann='permitlisten="9"')
    bob.ends()
    lab.shows("endpoints 0")
    lab.sh("moat hub invite web --account tun --address server --listen 8001 --key ~bob/.ssh/id_ed25519.pub")
    lab.admit(ann=NAMED)
    ann.logs("is reserved")
    bob = lab.serve("bob", FORWARD)
    lab.sh("moat hub release 8001 && moat hub revoke web")
    bob.logs("no longer authorized")
    ann.logs("resumed forwarding")
    same((lab.sh("moat hub connect 8001"), len(transfers())), ("a", 1))
