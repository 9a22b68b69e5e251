"""The how-tos about SSH work as they are written."""

import re
from pathlib import Path

from harness import has, same, test, wait_for
from howto import Shell, blocks
from sshlab import HOST_KEY, WAIT_S, Lab

HUB = "docs/howto/hub.md"
OVER_SSH = "docs/howto/etcd-over-ssh.md"


@test("hub.md works for a user without privileges")
def hub_tour(scratch):
    lab = Lab(scratch, "ann")
    shell = Shell(lab, "ann")
    *before, connect = blocks(HUB, "Start a hub", "Keep tenants apart")
    for block in before:
        shell.run(block)
    connect.check_output(shell.sh(f"until {connect.text.splitlines()[0]}; do sleep 0.2; done"))
    lines = shell.sh("moat hub who-can -f hub.conf reach ann/localhost:8001").splitlines()
    same(sorted(line.split()[2] for line in lines), ["client1", "client2"])
    has(shell.sh("moat hub check -f hub.conf"), "0 errors, 0 warnings")
    shell.follow(HUB, "Review and stop")
    wait_for(lambda: not lab.sh("ss -Htln") and not lab.sh("ss -Hxl"), WAIT_S, "every listener to close")


@test("tunnels.md works without systemd, where each tunnel stays in the foreground", tier="ci")
def tunnels(scratch):
    lab = Lab(scratch, "moat-tunnel")
    lab.needs("curl", "nsenter")
    lab.sh("ip netns add far && ip link add near type veth peer eth netns far && ip link set near up && "
           "ip address add 10.0.0.1/24 dev near")
    far = "nsenter --net=/run/netns/far "  # the machine of the visitor and the guest
    lab.sh(far + "ip -batch -", said="address add 10.0.0.2/24 dev eth\nlink set eth up\nlink set lo up\n")
    for port in (80, 5900):
        lab.service(port, b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello")
    token, name, joins = "", "", {}
    sections = ("Offer a service", "Share a port with a guest", "Manage the devices")
    for block in (b for section in sections for b in blocks("docs/howto/tunnels.md", section)):
        printed = ""
        for line in re.findall(r"^\w.*", block.text.replace("TOKEN", token), re.M):
            if line.startswith("moat join"):
                joins[name] = lab.start(far * (name in ("ops", "laptop")) + line).logs("is enrolled")
            elif line.startswith("curl"):
                same(lab.sh(far + line), "hello")
            elif "--with" in line:
                printed += lab.start(line).logs("moat2.").log()
            else:
                if "--revoke" in line:
                    same(lab.sh(far + "curl -sS localhost:5900"), "hello")
                printed += lab.sh(line)
        block.check_output(printed)
        if invited := re.search(r"Invited (\w+).*(moat2\.\S+)", printed, re.S):
            name, token = invited.groups()
    joins["web"].ends()
    same([lab.run(f"{far} curl -s localhost:{port}")[1] for port in (8001, 5900)], ["", ""])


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
