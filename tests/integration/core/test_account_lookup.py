"""A failed lookup of an account is not reported as a missing account."""

import os

from harness import has, test
from invited import Local


@test("join --owner tells a failed lookup from a missing account")
def owner(scratch):
    cluster = Local(scratch).form(1)
    join = f"moat join --dir app {cluster.invite('--user app --read /a')} --owner "
    cluster.lab.write("/etc/nsswitch.conf", "passwd: files\n")
    has(cluster.fails(join + "bob"), 'there is no account "bob"')
    os.chmod("/etc/passwd", 0o600)
    has(cluster.fails(join + "ann"), "cannot look up accounts in /etc/passwd: Permission denied")
