"""docs/howto/audit.md on a cluster that `moat init` has built."""

from harness import test, wait_for
from hosts import Site
from howto import blocks
from invited import form
from sshlab import WAIT_S

HOSTS = ("etcd-1", "etcd-2", "etcd-3")


@test("the audit log is turned on, searched, compared and rotated as the guide says")
def guide(scratch):
    site = Site(scratch, *HOSTS)
    form(site, *HOSTS)
    for block in blocks("docs/howto/audit.md"):
        site.shell.run(block)
        if "moat ctl del" in block.text:  # a reader is slower than a follower
            wait_for(lambda: "/app0" in site.sh("etcd-2", "cat /var/log/moat/audit.log"), WAIT_S, "the line")
