"""moat hub with OpenSSH's client: endpoints, their owners, and publishing."""

from harness import has, same, test
from sshlab import Lab


@test("an endpoint is reached by its key")
def smoke(scratch):
    lab = Lab(scratch, "tun", "ann")
    lab.authorize("tun", lab.key("ann"))
    hub = lab.hub()
    lab.service(80, b"hello ")
    lab.start("ssh -vN -R 8001:localhost:80 tun@server", "ann").logs("remote forward success")
    same(lab.sh("ssh -W localhost:8001 tun@server", "ann", "you"), "hello you")
    same(lab.sh("moat hub connect 8001", said="you"), "hello you")
    has(hub.log(), "Accepted publickey for tun")
