"""A cluster from `moat init` whose members a, b and c have their own addresses and directories."""

import http.client
import socket
import ssl
from pathlib import Path

from harness import Logged, wait_for
from init_site import RUNNING
from invited import Local
from sshlab import WAIT_S

HOME = Path("/home/ann")


def context(directory="a/client"):
    made = ssl.create_default_context(cafile=HOME / directory / "servers.pem")
    made.load_cert_chain(HOME / directory / "cert.pem", HOME / directory / "key.pem")
    return made


class Member(Logged):
    """One member, as its files and its client port show it."""

    def __init__(self, name):
        number = "abc".index(name) + 1
        self.dir = HOME / name
        self.address = (f"10.77.0.{number}", 2369 + 10 * number)
        self.options = (f"--dir {name} --name {name} --address {self.address[0]} "
                        f"--client-port {self.address[1]} --peer-port {self.address[1] + 1}")

    def log(self):
        return self.read("moat.log")

    def read(self, name):
        path = self.dir / name
        return path.read_text("utf-8") if path.exists() else ""

    def connect(self, tls, name=None):
        return tls.wrap_socket(socket.create_connection(self.address, WAIT_S),
                               server_hostname=name or self.address[0])

    def presents(self, name):
        try:
            self.connect(context(), name).close()
        except ssl.SSLCertVerificationError:
            return False
        return True

    def awaits_name(self, name, present=True):
        wait_for(lambda: self.presents(name) == present, WAIT_S, f"{self.dir.name} with {name}: {present}")

    def metrics(self):
        link = http.client.HTTPSConnection(*self.address, context=context(), timeout=WAIT_S)
        link.request("GET", "/metrics", headers={"Connection": "close"})
        return link.getresponse().read().decode()


class Named(Local):
    """The member a has the CA."""

    def __init__(self, scratch, *users):
        super().__init__(scratch, *users)
        self.members = [Member(name) for name in "abc"]
        self.lab.sh("for n in 1 2 3 9; do ip address add 10.77.0.$n/32 dev lo; done")

    def form(self, members=3, options=""):
        init = self.init(members, f"{self.members[0].options} {options}")
        joins = [self.start(f"moat join {m.options} {t}") for m, t in zip(self.members[1:], self.tokens)]
        for program in (*joins, init):
            program.logs(RUNNING)
        return self

    def pki(self, words):
        return self.sh(f"moat pki {words} --dir a/ca")

    def restart_unattended(self):
        """Run the only member without its attendant, which would repair the keys."""
        self.stop(self.programs[-1])
        self.start("moat server --config-file a/moat.yaml")
        wait_for(lambda: self.lab.run("moat ctl get x", "ann")[0] == 0, WAIT_S, "the server")

    def get(self, key):
        return self.sh(f"moat ctl get --print-value-only {key}")[:-1]

    def put(self, key, value):
        self.sh(f"moat ctl put {key}", said=value)

    def log(self):
        return super().log() + "".join(f"{m.dir}:\n{m.log()[-2000:]}\n" for m in self.members)
