"""The routers of nat.py behave like those that members are behind."""

import sys

from harness import WAIT_S, has, same, test, wait_for
from layouts import ONE_LAN, lay_out

SERVER = """import socketserver
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            print(line.decode().strip(), "from", self.client_address[0], flush=True)
with socketserver.ThreadingTCPServer(("", 7), Handler) as server:
    print("listening", flush=True)
    server.serve_forever()
"""


@test("hosts behind the test routers are masqueraded, accept no connection from outside, and can be copied",
      tier="ci")
def routers(scratch):
    site = lay_out(scratch, ONE_LAN, far="b")
    same([site.address(host) for host in site.names],
         ["10.0.0.1", "192.168.1.10", "192.168.1.11", "192.168.1.10"])
    path = site.lab.write("/run/lab/server.py", SERVER)
    one, two = (site.start(host, f"{sys.executable} {path}").logs("listening") for host in ("one", "two"))
    router = site.router("two")

    def connects(host, address, text, seconds=WAIT_S):
        return site.run(host, f"timeout {seconds} bash -c 'echo {text} >/dev/tcp/{address}/7'")[0] == 0

    def arrives(host, server, address, text, source):
        wait_for(lambda: connects(host, address, text), WAIT_S, text)
        server.logs(f"{text} from {source}\n")

    arrives("three", two, "192.168.1.10", "neighbour", "192.168.1.11")
    same([connects("one", address, "in", 0.5) for address in ("192.168.1.10", router.address)], [False] * 2)
    for number, fault in enumerate((router.forget_mappings, router.change_address)):
        lasting = site.start("two", "bash -c 'cat >/dev/tcp/10.0.0.1/7'").process.stdin
        lasting.write(f"before{number}\n".encode())
        lasting.flush()
        one.logs(f"before{number} from {router.address}\n")
        fault()
        lasting.write(b"lost\n")
        lasting.flush()
        arrives("two", one, "10.0.0.1", f"after{number}", router.address)
    same(router.address, "10.0.0.151")
    router.cut()
    same(connects("two", "10.0.0.1", "lost", 0.5), False)
    arrives("three", two, "192.168.1.10", "cut", "192.168.1.11")
    router.reconnect()
    router.forward_ports("192.168.1.10", 7)
    arrives("far", two, router.address, "forwarded", site.router("far").address)
    same("lost" in one.log(), False, one.log())

    site.sh("two", "echo original >/etc/moat/note")
    site.copy("two", "far")
    site.boot("far")
    has(site.sh("far", "cat /etc/moat/note"), "original")
    site.plug("far", None)
    arrives("far", one, "10.0.0.1", "moved", "10.0.0.4")
