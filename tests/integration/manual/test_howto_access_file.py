"""docs/howto/access-file.md, and the access commands through an SSH host."""

import shlex

from harness import has, same, test
from howto import Shell, blocks
from invited import Local
from sshlab import Lab

PAGE = "docs/howto/access-file.md"
READY = "ready to serve client requests"


@test("access-file: export, test, compare, apply and prune on a cluster from `moat init`")
def page(scratch):
    local = Local(scratch).form(1)
    local.enrol("--user app --write '/app/*'", "--dir ~/app")
    shell = Shell(local.lab, "ann")
    *before, test_again = blocks(PAGE, "Export the cluster", "Change the file")
    for block in before:
        shell.run(block)
    line = blocks(PAGE, "Change the file", language="yaml")[0].text.strip()
    shell.sh(f"sed -i {shlex.quote(f's|monitor: .*|{line}|')} access.yaml")
    shell.run(test_again)
    shell.follow(PAGE, "Check changes in CI", "Apply the file")
    shell.sh("sed -i /monitor/d access.yaml")
    shell.follow(PAGE, "Remove a user")
    same(shell.sh("moat ctl user list").split(), ["app", "moat-ca", "root"])
    local.sh("MOAT_CLIENT_DIR=~/app moat ctl put /app/a 1")


@test("access-file: apply enables authentication, and plan, apply and export work through --ssh-url")
def through_ssh(scratch):
    lab = Lab(scratch, "ann", "etcd")
    lab.authorize("etcd", lab.key("ann"))
    lab.sshd()
    lab.start("moat server --bcrypt-cost 4", "etcd").logs(READY)
    shell = Shell(lab, "ann")
    shell.sh("echo 'users: {app: {read: /a}}' >access.yaml")
    shell.follow(PAGE, "Enable authentication")
    has(shell.fails("moat ctl get a"), "user name is empty")

    flags = '--ssh-url etcd@etcdserver --user "root:$(cat root.password)"'
    shell.sh("echo 'users: {app: {read: /b}}' >access.yaml")
    has(shell.sh(f"moat access plan access.yaml {flags}"), "+ app  read   /b")
    shell.sh(f"moat access apply access.yaml {flags}")
    has(shell.sh(f"moat access export {flags}"), "read: ['/b']")
    has(shell.fails(f"moat access export {flags.replace('etcd@', 'root@')}"), "Permission denied")
