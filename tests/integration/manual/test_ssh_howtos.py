"""The how-tos about SSH work as they are written."""

from pathlib import Path

from harness import has, same, test, wait_for
from howto import Shell, blocks
from sshlab import HOST_KEY, WAIT_S, Lab

HUB = "docs/howto/hub.md"
OVER_SSH = "docs/howto/etcd-over-ssh.md"
TOUR = "Start a hub", "Keep tenants apart"


@test("hub.md works for a user without privileges")
def hub_tour(scratch):
    lab = Lab(scratch, "ann")
    shell = Shell(lab, "ann")
    shell.follow(HUB, *TOUR)
    lines = shell.sh("moat hub who-can -f hub.conf reach ann/localhost:8001").splitlines()
    same(sorted(line.split()[2] for line in lines), ["client1", "client2"])
    has(shell.sh("moat hub check -f hub.conf"), "0 errors, 0 warnings")
    shell.follow(HUB, "Review and stop")
    wait_for(lambda: not lab.sh("ss -Htln") and not lab.sh("ss -Hxl"), WAIT_S, "every listener to close")


def etcd_over_ssh(scratch, uses_sshd):
    lab = Lab(scratch, "ann")
    lab.needs("useradd")
    lab.start("moat server").logs("ready to serve client requests")
    client, server = Shell(lab, "ann"), Shell(lab)
    make_key, make_account, restrict_sshd, *connect = blocks(OVER_SSH, "With sshd")
    client.run(make_key)
    server.sh("cp ~ann/agent.pub .")
    server.run(make_account)
    if uses_sshd:
        server.run(restrict_sshd)
        lab.sshd(Path("/etc/ssh/sshd_config").read_text("utf-8"))
    else:
        lab.hub()
    client.sh(f"cp {HOST_KEY}.pub host.pub")
    for block in connect:
        client.run(block)

    tunnel = "moat tunnel -i agent -o ExitOnForwardFailure=yes -n etcd-ssh@etcdserver"
    same(client.sh(f"{tunnel} id"), "Port forwarding only\n")
    refusal = client.fails(f"{tunnel} -W localhost:2380")
    has(refusal, "administratively prohibited", *([] if uses_sshd else ['permitopen="localhost:2380"']))
    for address in ("9000", "/home/etcd-ssh/any.sock"):
        has(client.fails(f"{tunnel} -N -R {address}:localhost:80"), "remote port forwarding failed")


test("etcd-over-ssh.md opens only etcd's port with sshd")(lambda scratch: etcd_over_ssh(scratch, True))
test("etcd-over-ssh.md opens only etcd's port with the hub")(lambda scratch: etcd_over_ssh(scratch, False))
