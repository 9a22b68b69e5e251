"""A guide that thousands followed, "Setting up a secure etcd cluster behind a proxy", line by line:
certificates by cfssl, three members with TLS, a proxy before them, and etcdctl's cluster-health.

Its commands run in a shell that finds moat under four names, in a network of our own."""

import os
import shutil

from cfssl_lab import Shop
from harness import MOAT, Server, peer, same, test, wait_for
from network import Namespace
from processes import kill_group

RSA = '{"algo": "rsa", "size": 2048}'
ECDSA = '{"algo": "ecdsa", "size": 256}'
PROFILE = """{"usages": ["signing", "key encipherment", "server auth", "client auth"],
  "expiry": "8760h"}"""
CLUSTER = ",".join(f"node{n}=https://localhost:1{n}80" for n in (1, 2, 3))
HEALTHY = """member 5a68dbeefb870ed1 is healthy: got healthy result from https://localhost:1179
member 772c76fe731a3914 is healthy: got healthy result from https://localhost:1379
member aa3bff8d4d84db66 is healthy: got healthy result from https://localhost:1279
cluster is healthy
"""
ASK_MEMBERS = ("etcdctl --cert-file=./etcd-node.pem  --key-file=./etcd-node-key.pem --ca-file=./ca.pem "
               "--endpoints=https://0.0.0.0:1179,https://0.0.0.0:1279,https://0.0.0.0:1379 cluster-health")
AT_PROXY = ("etcdctl --cert-file=./etcd-proxy.pem  --key-file=./etcd-proxy-key.pem --ca-file=./ca.pem "
            "--endpoints=https://0.0.0.0:2379")


def request(name, unit, key, hosts=""):
    place = f'"C": "US", "L": "San Francisco", "O": "Infra", "OU": "{unit}", "ST": "California"'
    return f'{{"CN": "{name}", {hosts} "key": {key}, "names": [{{{place}}}]}}'


def certificates(key):
    lines = f"""
echo '{{"signing": {{"default": {{"expiry": "8760h"}},
  "profiles": {{"etcd-node": {PROFILE}, "etcd-proxy": {PROFILE}}}}}}}' > ca-config.json
echo '{request("Etcd", "CA", key)}' > ca-csr.json
cfssl gencert -initca ca-csr.json | cfssljson -bare ca
"""
    for name in ("etcd-node", "etcd-proxy"):
        lines += f"""
echo '{request(name, "Cluster", key, '"hosts": ["localhost", "0.0.0.0", "127.0.0.1"],')}' > {name}-csr.json
cfssl gencert \\
  -ca=ca.pem \\
  -ca-key=ca-key.pem \\
  -config=ca-config.json \\
  -profile={name} \\
  {name}-csr.json | cfssljson -bare {name}
"""
    return lines


def node_script(n):
    """With the guide's quotes within quotes, which the shell drops."""
    return f"""
echo '#!/usr/bin/env sh

etcd \\
--name='node{n}' \\
--listen-client-urls='https://localhost:1{n}79' \\
--advertise-client-urls='https://localhost:1{n}79' \\
--listen-peer-urls='https://localhost:1{n}80' \\
--initial-advertise-peer-urls='https://localhost:1{n}80' \\
--initial-cluster='{CLUSTER}' \\
--initial-cluster-token='etcd-cluster-token' \\
--initial-cluster-state='new' \\
--cert-file=./etcd-node.pem \\
--key-file=./etcd-node-key.pem \\
--peer-cert-file=./etcd-node.pem \\
--peer-key-file=./etcd-node-key.pem \\
--trusted-ca-file=./ca.pem \\
--peer-trusted-ca-file=./ca.pem \\
--data-dir=./nodes/node{n} \\
--peer-client-cert-auth='true'
' > start-node{n}.sh
chmod +x ./start-node{n}.sh
"""


PROXY_SCRIPT = f"""
echo '#!/usr/bin/env sh

etcd \\
    --name='proxy' \\
     --proxy=on \\
     --listen-client-urls https://localhost:2379 \\
     --initial-cluster '{CLUSTER}' \\
     --peer-cert-file=./etcd-node.pem \\
     --peer-key-file=./etcd-node-key.pem \\
     --peer-trusted-ca-file=./ca.pem \\
     --peer-client-cert-auth='true' \\
     --ca-file=./ca.pem \\
     --cert-file=./etcd-proxy.pem \\
     --key-file=./etcd-proxy-key.pem \\
     --data-dir=./nodes/proxy
' > start-proxy.sh

chmod +x start-proxy.sh
"""


class Background(Server):
    """A script of the guide's. It does not become the server: both must be ended."""

    def __init__(self, guide, name, real):
        super().__init__(guide.scratch, log=name + ".log")
        self.words = guide.inside(f"cd {guide.scratch.path} && exec ./start-{name}.sh")
        self.environment = {"PATH": guide.real_path() if real else guide.shop.path}
        self.before_exec = os.setsid
        guide.scratch.servers.append(self)
        self.spawn()

    def command(self):
        return self.words

    def kill(self):
        if self.alive():
            kill_group(self.process)


class Guide:
    """A reader's shell, after the files were made."""

    def __init__(self, scratch, key):
        self.scratch = scratch
        self.shop = Shop(scratch)
        self.namespace = Namespace(scratch)
        self.started = []
        for name in ("etcd", "etcdctl"):
            os.symlink(MOAT, scratch.sub("bin/" + name))
        scripts = "".join(node_script(n) for n in (1, 2, 3)) + PROXY_SCRIPT
        status, _, said = self.shop.run("bash", "-ec", certificates(key) + scripts)
        same(status, 0, said)

    def inside(self, line):
        return self.namespace.inside(["bash", "-c", line])

    def real_path(self):
        return os.path.dirname(peer("etcd-3.4/etcd")) + ":" + self.shop.path

    def adapt(self, name, old, new):
        """etcd 3.4 no longer takes the guide as it stands."""
        with open(self.scratch.sub(f"start-{name}.sh"), encoding="ascii") as f:
            self.shop.write(f"start-{name}.sh", f.read().replace(old, new))

    def prints(self, line, wanted):
        found = []

        def agrees():
            for script in self.started:
                script.must_live()
            found[:] = self.shop.run(*self.inside(line))
            return found[:2] == [0, wanted]

        try:
            wait_for(agrees, 60, line)
        finally:
            same(found[:2], [0, wanted], found[2:])

    def follow(self, real_members=False, real_proxy=False):
        for n in (1, 2, 3):
            if real_members:
                self.adapt(f"node{n}", "etcd \\", "etcd --enable-v2 \\")
            self.started.append(Background(self, f"node{n}", real_members))
        self.prints(ASK_MEMBERS, HEALTHY)
        if real_proxy:
            self.adapt("proxy", "--ca-file", "--trusted-ca-file")
        self.started.append(Background(self, "proxy", real_proxy))
        self.prints(AT_PROXY + " cluster-health", HEALTHY)
        # Without --no-sync etcdctl learns the members from the proxy, and goes round it.
        self.prints(AT_PROXY + " --no-sync set /a through", "through\n")
        self.prints(f"ETCDCTL_API=2 PATH={self.real_path()} {AT_PROXY} --no-sync get /a", "through\n")

    def stop(self):
        for script in self.started:
            script.kill()
        self.started.clear()


def follow_with(scratch, key, *mixes):
    """Each mix from empty data directories."""
    guide = Guide(scratch, key)
    for mix in mixes:
        guide.follow(**mix)
        guide.stop()
        shutil.rmtree(scratch.sub("nodes"))


@test("with moat everywhere the guide prints what it shows, three times in a row, also from its data")
def alone(scratch):
    guide = Guide(scratch, RSA)
    for number in range(3):
        guide.follow()
        guide.stop()
        if number == 0:
            shutil.rmtree(scratch.sub("nodes"))


@test("it does with etcd 3.4 as the proxy, and as the members", tier="ci")
def mixed(scratch):
    follow_with(scratch, RSA, {"real_proxy": True}, {"real_members": True})


@test("it does with keys of ECDSA, alone and mixed")
def curves(scratch):
    follow_with(scratch, ECDSA, {}, {"real_proxy": True}, {"real_members": True})
