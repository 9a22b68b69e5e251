"""A hub's enrolment records, unused tokens and devices' files, as a release left them."""

import json
import re

import archive
from enrolled import INNER, JOINED, Fleet, body_of, edit, key_of
from harness import Scratch, check, same, test
from sshlab import DISK, HOST_KEY, ask

YEAR_2100 = 4102444800


def listed(lab):
    return json.loads(lab.sh("moat hub invite --list -w json"))


def record(version):
    """web offers port 80, desk shares port 81 with laptop, ops has a token, and gone is revoked."""
    with Scratch() as scratch:
        lab = Fleet(scratch).open()
        web = lab.join(lab.invite("web --listen 8001 --publish"), "--to 80")
        for name in ("desk", "gone"):
            lab.join(lab.invite(name + " --share")).ends()
        desk = lab.start("moat share 81 --with laptop --dir desk", "ann").logs("moat2.")
        tokens = {"laptop": re.search(r"moat2\.\S+", desk.log())[0], "ops": lab.invite("ops --reach web")}
        edit("ops", expires=YEAR_2100, until=YEAR_2100)
        for program in (lab.join(tokens["laptop"]), desk, web):
            program.process.terminate()
            program.ends()
        lab.sh(f"moat hub revoke gone && cp -p {HOST_KEY}* .")
        lab.close()
        archive.pack(f"{version}-enrolment", DISK, ["home/ann", "home/root", "var/lib/moat-hub/enrolled"],
                     {"tokens": tokens, "list": listed(lab)})


def opens(scratch, version):
    lab = Fleet(scratch)
    recorded = archive.unpack(f"{version}-enrolment", DISK)
    lab.sh("cp -p ssh_host_* /etc/ssh && sed 's/^/hub /' ssh_host_*.pub >/etc/ssh/ssh_known_hosts")
    check(archive.covers(listed(lab.open()), recorded["list"]), listed(lab))
    edit("desk/laptop", expires=1)  # so that the test does not depend on the sample's age
    edit("laptop", INNER, expires=1)
    for device in ("web", "desk"):
        lab.start(f"moat join --dir {device}", "ann").logs(JOINED)
    lab.join(recorded["tokens"]["laptop"])
    lab.join(recorded["tokens"]["ops"], "--listen 9000")
    same([ask(8001), ask(9000), ask(10081)], [b"a", b"a", b"b"])
    lab.denies(key_of("gone"), "-W localhost:80", "Permission denied")
    lab.sh("moat share --revoke laptop --dir desk && moat tunnel remove laptop --dir laptop", "ann")
    same(list(lab.states()), ["desk", "ops", "web"])

    lab.close()
    lab.hub("ListenAddress 127.0.0.2")
    lab.start("moat join --dir web --address 127.0.0.2", "ann").logs(JOINED)
    same(ask(8001), b"a")
    edit("desk", address="last.test:22", address_order=2)
    edit("web", address="first.test:22", address_order=1)
    same(body_of(lab.invite("web --replace"))["hub"], "last.test:22")
    lab.sh("moat hub revoke desk")
    same(body_of(lab.invite("web --replace"))["hub"], "last.test:22")


for _version in archive.versions("enrolment"):
    test(f"the enrolled keys, tunnel tokens and devices of {_version} keep working")(
        lambda scratch, version=_version: opens(scratch, version)
    )
