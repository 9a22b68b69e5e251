"""docs/howto/audit.md on a cluster that `moat init` has built."""

from harness import has, test, wait_for
from hosts import Site
from howto import blocks
from invited import form
from sshlab import WAIT_S

PAGE = "docs/howto/audit.md"
HOSTS = ("etcd-1", "etcd-2", "etcd-3")


@test("the audit log is turned on, searched, compared and rotated as the guide says")
def guide(scratch):
    site = Site(scratch, *HOSTS)
    form(site, *HOSTS)
    site.lab.write("/etc/logrotate.d/moat-audit", blocks(PAGE, language="text")[0].text)
    for block in blocks(PAGE):
        if "logrotate" in block.text:
            site.lab.needs("logrotate")
        site.shell.run(block)
        if "moat ctl del" in block.text:  # a reader is slower than a follower
            wait_for(lambda: "/app0" in site.sh("etcd-2", "cat /var/log/moat/audit.log"), WAIT_S, "the line")

    for key in ("/second", "/third"):  # the first file is compressed by the next rotation
        site.sh("etcd-1", f"moat ctl put {key} v")
        wait_for(lambda k=key: k in site.run("etcd-1", "cat /var/log/moat/audit.log")[1], WAIT_S, key)
        site.sh("etcd-1", "logrotate --force /etc/logrotate.d/moat-audit")
    has(site.sh("etcd-1", "moat audit verify"), "audit.log.3.gz", "audit.log.2.gz", "audit.log.1")
    has(site.sh("etcd-1", "moat audit show --key '/*'"), "put /app/color", "put /second", "put /third")
