"""A hub's state directory, as a release left it: who owns which endpoint, and the audit log."""

import re

import archive
from harness import Scratch, check, has, same, test
from sshlab import Lab

ROOT = "/var/lib"  # the lab has one of its own
FORWARD = "ssh -vN -o ExitOnForwardFailure=yes -R {}:localhost:80 tun@server"


def endpoints(lab):
    return re.findall(r"^endpoint (\S+)", lab.sh("moat hub status"), re.M)


def stop(hub):
    hub.process.terminate()
    same(hub.ends(), 0, hub.log())


def record(version):
    """Ann owns two endpoints and has released a third. The sample has her key, too."""
    with Scratch() as scratch:
        lab = Lab(scratch, "tun", "ann")
        lab.authorize("tun", lab.key("ann"))
        hub = lab.hub()
        for port in (8001, 8002, 8003):
            lab.start(FORWARD.format(port), "ann").logs("forward success")
        lab.sh("moat hub release tun/localhost:8003")
        owned = endpoints(lab)
        stop(hub)
        lab.sh(f"cp -a /home/ann/.ssh {ROOT}/keys")
        said = {"endpoints": owned, "audit": lab.sh(f"cat {ROOT}/moat-hub/audit.log")}
        archive.pack(f"{version}-hub", ROOT, ["moat-hub", "keys"], said)


def opens(scratch, version):
    lab = Lab(scratch, "tun", "ann", "bob")
    recorded = archive.unpack(f"{version}-hub", ROOT)
    lab.sh(f"cp -a {ROOT}/keys/. /home/ann/.ssh")
    lab.authorize("tun", lab.sh("cat .ssh/id_ed25519.pub", "ann").strip())
    lab.authorize("tun", lab.key("bob"))
    lab.service(80, b"hello")
    hub = lab.hub()
    same(endpoints(lab), recorded["endpoints"])
    has(lab.run(FORWARD.format(8001), "bob")[2], "remote port forwarding failed")
    lab.start(FORWARD.format(8003), "bob").logs("forward success")
    lab.start(FORWARD.format(8001), "ann").logs("forward success")
    same(lab.sh("moat hub connect tun/localhost:8001"), "hello")
    stop(hub)
    lab.sh("moat hub audit verify")
    audit = lab.sh(f"cat {ROOT}/moat-hub/audit.log")
    check(audit.startswith(recorded["audit"]) and audit != recorded["audit"], "the audit log:", audit)


for _version in archive.versions("hub"):
    test(f"a hub keeps the owners of {_version}'s endpoints, and continues its audit log")(
        lambda scratch, version=_version: opens(scratch, version)
    )
