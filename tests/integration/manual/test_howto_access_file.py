"""docs/howto/access-file.md, and the access commands through an SSH host."""

from harness import has, same, test
from howto import Shell
from invited import Local
from sshlab import Lab

PAGE = "docs/howto/access-file.md"
READY = "ready to serve client requests"


@test("access-file: export, test, compare, apply and prune on a cluster from `moat init`")
def page(scratch):
    local = Local(scratch).form(1)
    local.enrol("--user app --write '/app/*'", "--dir ~/app")
    shell = Shell(local.lab, "ann")
    shell.follow(PAGE, "Export the cluster", "Change the file", "Check changes in CI", "Apply the file",
                 "Remove a user")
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
