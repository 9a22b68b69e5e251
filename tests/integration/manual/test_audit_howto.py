"""docs/howto/audit.md on a cluster that `moat init` has built."""

import re

from harness import has, test, wait_for
from hosts import Site
from howto import blocks
from invited import form
from sshlab import WAIT_S

PAGE = "docs/howto/audit.md"
HOSTS = ("etcd-1", "etcd-2", "etcd-3")


def follow(site, block):
    """Run a block on the member that its first line names, or else on the admin host."""
    place = re.match("# On (.*):", block.text)
    if not place:
        site.shell.run(block)
        return
    block.check_output(site.sh(place[1], "set -e\n" + block.text))


def turn_on(site):
    setting, everybody = blocks(PAGE, "Turn on the audit log", language="yaml")
    restart, health = blocks(PAGE, "Turn on the audit log")[0].text.splitlines()
    for host in HOSTS:
        site.sh(host, f"echo '{setting.text}' >>/etc/moat/moat.yaml\n{restart}")
        wait_for(lambda h=host: site.run(h, health)[0] == 0, WAIT_S, "a healthy cluster")
    site.sh("etcd-1", f"moat access export >access.yaml && echo '{everybody.text}' >>access.yaml")
    site.sh("etcd-1", "moat access apply access.yaml")


@test("the audit log is turned on, searched, compared and rotated as the guide says", tier="ci")
def guide(scratch):
    site = Site(scratch, *HOSTS)
    form(site, *HOSTS)
    site.lab.write("/etc/logrotate.d/moat-audit", blocks(PAGE, language="text")[0].text)
    turn_on(site)
    site.sh("etcd-1", "moat ctl put /app/color blue && moat ctl del --prefix /app/")
    for host in HOSTS:  # a reader is slower than a follower
        wait_for(lambda h=host: "/app0" in site.sh(h, "cat /var/log/moat/audit.log"), WAIT_S, "the line")
    search, *checks = blocks(PAGE, "Find out who changed a key", "Check for tampering")
    for block in (search, *checks):
        follow(site, block)

    site.sh("etcd-2", "mv /var/log/moat/audit.log /var/log/moat/audit.log.1")
    follow(site, search)
    site.lab.needs("logrotate")
    follow(site, *blocks(PAGE, "Rotate the log"))

    for key in ("/second", "/third"):  # the first file is compressed by the next rotation
        site.sh("etcd-1", f"moat ctl put {key} v")
        wait_for(lambda k=key: k in site.run("etcd-1", "cat /var/log/moat/audit.log")[1], WAIT_S, key)
        site.sh("etcd-1", "logrotate --force /etc/logrotate.d/moat-audit")
    has(site.sh("etcd-1", "moat audit verify"), "audit.log.3.gz", "audit.log.2.gz", "audit.log.1")
    has(site.sh("etcd-1", "moat audit show --key '/*'"), "put /app/color", "put /second", "put /third")
