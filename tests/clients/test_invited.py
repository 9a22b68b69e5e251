"""Client libraries, as their users install them, connect with the files that moat issues."""

import base64
import glob
import json
import os
import subprocess
import sys
from pathlib import Path

from harness import WAIT_S, LeftOut, check, has, same, test, wait_for
from invited import Local, tokens_in, tokens_of
from previous_release import LATEST, require
from setting import PROGRAM_S_MAX, go_program, installed, program

HERE = os.path.dirname(os.path.abspath(__file__))
ADDRESS = "10.77.0.1"
LOOPBACK = ("127.0.0.1", "localhost")
OLD = "/run/lab/old/"
RUNNING = "The server runs until"


# Each function returns the command that puts a key. The words are URL CA CERT KEY NAME VALUE.


def grpcio(*words):
    return ["env", "PYTHONPATH=" + installed("pip"), sys.executable, f"{HERE}/grpcio_put.py", *words]


def clientv3(*words):
    return [go_program("clientv3"), "put", *words]


def curl(url, ca, cert, key, *pair):
    name, value = (base64.b64encode(text.encode()).decode() for text in pair)
    return ["curl", "-sS", "--fail-with-body", "--cacert", ca, "--cert", cert, "--key", key,
            url + "/v3/kv/put", "-d", json.dumps({"key": name, "value": value})]


def jetcd(*words):
    return [program("usr/bin/java"), "-XX:TieredStopAtLevel=1", "-cp", installed("java") + "/*",
            f"{HERE}/java/Put.java", *words]


def npm_etcd3(*words):
    return ["env", "NODE_PATH=" + installed("node/node_modules"),
            program("usr/bin/node", "usr/local/bin/node"), f"{HERE}/node/put.js", *words]


def rustls(*words):
    return [installed("rust/debug/invited"), *words]


def machine(scratch):
    if scratch.kind != "moat":
        raise LeftOut("etcd issues no certificates")
    cluster = Local(scratch)
    cluster.lab.sh(f"ip address add {ADDRESS}/32 dev lo && echo {ADDRESS} etcd-1.test >>/etc/hosts")
    cluster.lab.sh("echo nameserver 127.0.0.1 >/etc/resolv.conf")  # Netty defaults to public servers
    for path in glob.glob("/run/lab/etc/java*"):
        os.symlink(path, path.removeprefix("/run/lab"))
    return cluster


def put(client, host, directory="app", port=2379):
    files = [f"/home/ann/{directory}/{name}.pem" for name in ("servers", "cert", "key")]
    return subprocess.run(client(f"https://{host}:{port}", *files, f"/app/{host}", "written"),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                          timeout=PROGRAM_S_MAX, env={"PATH": os.defpath})


def connects_after_init(client, host, scratch):
    cluster = machine(scratch).form(1, f"--address {host}")
    cluster.enrol("--user app --write '/app/*'", "--dir app")
    has(cluster.sh("head -n 1 app/key.pem"), "BEGIN PRIVATE KEY")  # jetcd reads only PKCS#8
    done = put(client, host)
    same(done.returncode, 0, done.stdout)
    has(cluster.sh(f"moat ctl get /app/{host}"), "written")


def connects_to_member(client, scratch):
    cluster = machine(scratch)
    cluster.sh("moat pki init && moat pki issue app --profile client")
    for name, hosts in (("a", [ADDRESS]), ("b", [ADDRESS, "etcd-1.test"])):
        cluster.sh(f"moat pki issue {name} --profile member --host {','.join(hosts)}")
        server = cluster.start(f"moat server --name {name} --pki pki/issued/{name}").logs("put hello world")
        done = put(client, hosts[-1], "pki/issued/app")
        same(done.returncode, 0, done.stdout)
        server.process.terminate()
        server.ends()


for _client in (grpcio, clientv3, curl, jetcd, npm_etcd3, rustls):
    _tier = "test" if _client in (grpcio, clientv3, curl) else "soak"
    for _host in (ADDRESS, "etcd-1.test"):
        test(f"{_client.__name__} writes to a cluster from moat init at {_host}", tier=_tier)(
            lambda scratch, client=_client, host=_host: connects_after_init(client, host, scratch))
    test(f"{_client.__name__} writes to a server with --pki, by address and by name", tier=_tier)(
        lambda scratch, client=_client: connects_to_member(client, scratch))


def client_ports(cluster):
    members = json.loads(cluster.sh("moat ctl member list -w json"))["members"]
    return sorted(int(member["clientURLs"][0].rpartition(":")[2]) for member in members)


@test("grpcio connects to a member as soon as it has joined")
def joined(scratch):
    cluster = machine(scratch).form(3)
    for port in client_ports(cluster):
        for host in LOOPBACK:
            done = put(grpcio, host, ".config/moat", port)
            same(done.returncode, 0, done.stdout)
    check(not any("server_cert_missing" in member.log() for member in cluster.programs), cluster.log())


@test("grpcio loses no request while the members change their CAs, and connects afterwards", tier="ci")
def rotated(scratch):
    library = installed("pip")
    cluster = machine(scratch).form(3, f"--address {ADDRESS} --recovery-key key")
    cluster.sh("moat pki rotate-ca --recovery-key key --yes && moat join --renew")
    ports = [str(port) for port in client_ports(cluster)]
    with subprocess.Popen([sys.executable, f"{HERE}/grpcio_load.py", "/home/ann/.config/moat", *ports],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env={"PYTHONPATH": library}) as load:
        same(load.stdout.readline(), "running\n")
        cluster.sh("moat pki rotate-ca --grace 0s")
        wait_for(lambda: "No rotation" in cluster.sh("moat pki rotate-ca --status"), WAIT_S, "the rotation")
        cluster.sh("moat ctl endpoint health --cluster")
        said = load.communicate(timeout=PROGRAM_S_MAX)[0]
    same(load.returncode, 0, said)
    same(json.loads(cluster.sh("moat ctl get k -w json"))["kvs"][0]["version"], int(said))
    same(cluster.sh("moat join --renew >&2 && grep -c BEGIN .config/moat/servers.pem").strip(), "2")
    done = put(grpcio, ADDRESS, ".config/moat")
    same(done.returncode, 0, done.stdout)


@test("grpcio cannot connect to the members of release 0.3.0 until each is upgraded")
def upgrade(scratch):
    old = Path(require(LATEST)).read_bytes()
    cluster = machine(scratch)
    cluster.lab.sh(f"install -D /dev/null {OLD}moat")
    Path(OLD, "moat").write_bytes(old)
    lines = ["moat init --members 3"]
    members = [cluster.start(OLD + lines[0])]
    lines += [f"moat join {token}" for token in tokens_of(members[0], 2)]
    members += [cluster.start(OLD + line) for line in lines[1:]]
    for member in members:
        member.logs(RUNNING)
    ports = client_ports(cluster)
    has(put(grpcio, "localhost", ".config/moat").stdout, "unsupported name constraint type")
    (token,) = tokens_in(cluster.sh(f"{OLD}moat invite --no-wait --user app --write '/app/*'"))
    for i in (1, 0, 2):  # one member is upgraded before the attendant, and one after it
        cluster.stop(members[i])
        cluster.start(lines[i]).logs(RUNNING)
    cluster.sh(f"{OLD}moat join --dir app {token}")
    for port in ports:
        for host in LOOPBACK:
            wait_for(lambda host=host, port=port: put(grpcio, host, port=port).returncode == 0, WAIT_S,
                     f"a put by grpcio at {host}:{port}")


@test("grpcio connects through the names of init --san and pki names")
def shared_names(scratch):
    cluster = machine(scratch).form(1, f"--address {ADDRESS} --san etcd-1.test")
    cluster.lab.write("/etc/hosts", f"{ADDRESS} lb.test\n", mode="a")
    done = put(grpcio, "etcd-1.test", ".config/moat")
    same(done.returncode, 0, done.stdout)
    check(put(grpcio, "lb.test", ".config/moat").returncode != 0, "the name was not added yet")
    cluster.sh("moat pki names --san lb.test")
    wait_for(lambda: put(grpcio, "lb.test", ".config/moat").returncode == 0, WAIT_S, "a put at lb.test")
