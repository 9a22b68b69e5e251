"""`moat doctor` finds this machine's effective configuration, wherever it comes from."""

import json
import os
import re

from examined import CONFIG, FILE, QUIET, SECURE, Machine
from harness import check, has, same, test, wait_for
from pki_lab import later

ETCD = "/run/lab/peers/etcd-{}/etcd"
OPEN = "--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://10.0.0.1:2379"
MANIFEST = """apiVersion: v1
kind: Pod
spec:
  containers:
  - command:
    - etcd
    - --name=cp1
    - --data-dir=/var/lib/etcd
    - --listen-client-urls=http://10.0.0.1:2379
    - --advertise-client-urls=http://10.0.0.1:2379
    - --experimental-initial-corrupt-check=true
    name: etcd
"""


def not_checked(machine):
    return json.dumps(machine.report["not_checked"])


def install_units(machine, *enabled):
    """The package's units and samples, on a machine that has booted systemd."""
    machine.sh("""mkdir -p /run/systemd/system /etc/systemd/system/multi-user.target.wants /etc/moat
        cd /run/lab/checkout/debian && cp moat.service system/* /etc/systemd/system &&
        cp -r etc/* /etc/moat""")
    for name in enabled:
        machine.sh(f"ln -s x /etc/systemd/system/multi-user.target.wants/{name}.service")


@test("a running server's flags, variables and working directory are examined, and get fitting fixes")
def process(scratch):
    machine = Machine(scratch)
    server = machine.serve(f"moat server {OPEN}", ETCD_ENABLE_V2="true")
    where = machine.finds("v2-open", "restart the server with: ETCD_ENABLE_V2=false", user="root")["where"]
    same(where, f"process {server.process.pid} (moat)")
    flags = [machine.finds(name)["fix"].split("with: ")[1].split("#")[0]
             for name in ("clients-plaintext", "compaction-off")]
    machine.finds("clients-plaintext", "locked out", "TLS")
    server.kill()
    machine.serve(f"moat server {OPEN} {' '.join(flags)}")
    machine.lacks("clients-plaintext", "compaction-off", "v2-open")
    machine.sh("chmod -R go+rX default.etcd", "ann")
    same(machine.cures("data-dir-exposed", user="root")["where"], "/home/ann/default.etcd")


def pretend(machine, program="/bin/cat", **environment):
    """ann runs a process that only looks like etcd."""
    machine.sh("mkfifo input", "ann")
    line = f"bash -c 'echo up >input & exec -a etcd {program} <>input'"
    machine.lab.start(line, "ann", **environment).logs("up")


@test("root's fixes for another user's process give that user nothing, and the password goes elsewhere")
def stranger(scratch):
    machine = Machine(scratch)
    machine.sh("install -m 600 /dev/null /run/ca/secret && mkdir /run/ca/roots")
    pretend(machine, ETCD_LISTEN_CLIENT_URLS="https://127.0.0.1:7", ETCD_DATA_DIR="/run/ca/roots",
            ETCD_ADVERTISE_CLIENT_URLS="https://127.0.0.1:7", ETCD_CERT_FILE="/run/ca/secret",
            ETCD_KEY_FILE="/run/ca/secret")
    for name in ("file-denied", "data-dir-owner"):
        machine.lab.run(machine.finds(name, user="root")["fix"], "root")
    same(machine.sh("stat -c %u:%g /run/ca/secret /run/ca/roots").split(), ["0:0", "0:0"])
    same(machine.report["connection"]["endpoints"], ["https://127.0.0.1:7"])
    machine.findings("--user root:password", "root")
    check(":7" not in str(machine.report["connection"]), machine.report)


@test("a set-user-ID program that a user has named etcd is not root's server")
def set_user_id(scratch):
    machine = Machine(scratch)
    machine.sh("mount -t tmpfs -o mode=755 none /home/etcd && install -m 4755 /bin/cat /home/etcd/cat")
    pretend(machine, "/home/etcd/cat")
    same(list(machine.findings(user="root")), ["no-cluster"])


@test("a certificate that is a named pipe is not checked, and does not block the doctor")
def named_pipe(scratch):
    machine = Machine(scratch)
    machine.sh("mkfifo tls/server.pem tls/server.key tls/ca.pem tls/crl.pem", "ann")
    machine.configure(QUIET + SECURE)
    machine.findings(FILE)
    has(not_checked(machine), "server.pem", "pipe")


@test("a fix that locks clients out or deletes history says so")
def effects(scratch):
    machine = Machine(scratch)
    machine.configure("listen-client-urls: http://0.0.0.0:2379\n"
                      "advertise-client-urls: http://10.0.0.1:2379\n")
    machine.cures("clients-plaintext", "# clients on other machines are then locked out", flags=FILE)
    machine.cures("compaction-off", "# older revisions of keys are then deleted", flags=FILE)


@test("an https metrics URL that ignores the revocation list gets the server's warning")
def metrics_url(scratch):
    machine = Machine(scratch)
    machine.authority()
    machine.sign()
    server = machine.serve("moat server --listen-metrics-urls https://127.0.0.1:2381 --cert-file "
                           "tls/server.pem --key-file tls/server.key --client-crl-file tls/crl.pem")
    server.logs("anyone can connect to https://127.0.0.1:2381")


@test("a server in another network namespace is not this machine's, also for an ordinary user")
def other_namespace(scratch):
    machine = Machine(scratch)
    machine.serve(f"unshare -n sh -c 'ip link set lo up && exec moat server {OPEN}'", "root")
    for user in ("root", "ann"):
        same(list(machine.findings(user=user)), ["no-cluster"])
        check("process" not in not_checked(machine), machine.report)


@test("paths of a server with its own mounts are found through /proc")
def other_root(scratch):
    machine = Machine(scratch)
    machine.lab.write("/run/ca/moat.yaml", "data-dir: /run/ca/data\n")
    server = machine.serve("unshare -m sh -c 'mount --bind /run/ca /home/etcd && "
                           "exec moat server --config-file /home/etcd/moat.yaml'", "root")
    finding = machine.finds("compaction-off", user="root")
    same(finding["where"], f"/proc/{server.process.pid}/root/home/etcd/moat.yaml")
    machine.sh(finding["fix"])
    has(machine.sh("cat /run/ca/moat.yaml"), "auto-compaction-retention: 1h")


@test("a file that has changed since the start is reported, and what a user may not read is not checked")
def changed(scratch):
    machine = Machine(scratch)
    machine.authority()
    machine.sign()
    machine.configure(QUIET + SECURE)
    server = machine.serve()
    machine.lacks("config-changed")
    wait_for(lambda: os.utime(CONFIG) or "config-changed" in machine.findings(), 10, "the finding")
    server.kill()
    machine.serve()
    machine.lacks("config-changed")
    machine.lacks("file-missing", "file-unreadable", "file-denied", user="etcd")
    has(not_checked(machine), "sudo moat doctor")


@test("real etcd is examined as it behaves, also with flags and values that moat refuses")
def real_etcd(scratch):
    machine = Machine(scratch)
    for version, more, wanted in (
        ("3.4", "--enable-v2 --experimental-enable-v2v3 /v2", {"v2-open", "compaction-off"}),
        ("3.7", "--max-request-bytes 50000000 --auto-compaction-mode revision --auto-compaction-retention 1h",
         set()),
    ):
        server = machine.serve(f"{ETCD.format(version)} --data-dir d{version} {OPEN} {more}")
        found = machine.findings()
        same({name for name in found if found[name]["where"].startswith(("process", "/"))},
             wanted | {"clients-plaintext"}, version)
        server.kill()


@test("a configuration that came through a pipe is not checked, and does not block the doctor")
def piped(scratch):
    machine = Machine(scratch)
    machine.serve("bash -c 'exec moat server --config-file <(echo data-dir: data)'")
    machine.lacks("config-refused")
    has(not_checked(machine), "pipe")


@test("Debian's etcd, kubeadm's manifest and the package's file are found when nothing runs")
def usual_places(scratch):
    machine = Machine(scratch)
    machine.lab.write("/etc/default/etcd", '# x\nETCD_LISTEN_CLIENT_URLS="http://0.0.0.0:2379"\n'
                      'ETCD_ADVERTISE_CLIENT_URLS="http://10.0.0.1:2379"\n')
    for name in ("clients-plaintext", "compaction-off"):
        same(machine.cures(name, user="root")["where"], "/etc/default/etcd")
    machine.serve(f"sh -c 'set -a; . /etc/default/etcd; exec {ETCD.format('3.4')}'", "root").kill()
    os.unlink("/etc/default/etcd")

    manifest = machine.lab.write("/etc/kubernetes/manifests/etcd.yaml", MANIFEST)
    same(machine.cures("clients-plaintext", user="root")["where"], manifest)
    machine.finds("server-stopped", "cp1", "kubelet", user="root")
    machine.lacks("compaction-off", user="root")
    os.unlink(manifest)

    machine.sh("mkdir /etc/moat && cp /run/lab/checkout/debian/moat.yaml /etc/moat")
    machine.sh("install -d -m 700 -o moat /var/lib/moat")
    machine.lacks("data-dir-owner")
    has(not_checked(machine), "/var/lib/moat", "sudo")
    same(machine.cures("compaction-off", user="root")["where"], "/etc/moat/moat.yaml")


@test("an enabled service is examined as its account, and the disabled samples cause no finding")
def units(scratch):
    machine = Machine(scratch)
    install_units(machine)
    machine.lab.sshd("PermitRootLogin yes", "X11Forwarding yes")
    same(list(machine.findings(user="root")), ["no-cluster"])

    machine.authority()
    machine.sign()
    machine.lab.write("/etc/moat/moat.yaml",
                      QUIET.replace(" data", " /var/lib/moat") + SECURE.replace("tls/", "/home/ann/tls/"))
    machine.sh("install -d -m 700 /var/lib/moat")
    install_units(machine, "moat", "moat-gateway")
    machine.finds("server-stopped", "systemctl restart moat.service", user="root")
    machine.finds("service-stopped", "systemctl restart moat-gateway.service", user="root")
    machine.cures("file-denied", "account moat", "server.key", user="root")
    same(machine.cures("data-dir-owner", user="root")["cis"], "1.1.12")
    machine.serve("moat server --config-file /etc/moat/moat.yaml", "moat")
    machine.lacks("server-stopped", user="root")


@test("enabled services with the package's samples lack only their start")
def samples(scratch):
    machine = Machine(scratch)
    enabled = ["moat-gateway", "moat-grpc-proxy", "moat-hub", "moat-proxy"]
    install_units(machine, *enabled)
    machine.sh("cp /run/lab/checkout/debian/moat.yaml /etc/moat")  # of the disabled server
    machine.findings(user="root")
    same([(finding["id"], finding["where"]) for finding in machine.report["findings"]],
         [("service-stopped", name + ".service") for name in enabled])


@test("the settings of a disabled and stopped server are skipped, also on a backup's machine")
def disabled(scratch):
    machine = Machine(scratch)
    install_units(machine)
    machine.sh("cp /run/lab/checkout/debian/moat.yaml /etc/moat")
    same(list(machine.findings(user="root")), ["no-cluster"])
    has(not_checked(machine), "moat.service", "disabled and stopped")
    machine.finds("compaction-off", flags="--config-file /etc/moat/moat.yaml", user="root")
    machine.sh("moat backup init /run/ca/saved --config /etc/moat/backup.yaml")
    machine.lacks("no-cluster", "compaction-off", user="root")
    machine.sh("ln -s x /etc/systemd/system/multi-user.target.wants/moat.service")
    machine.finds("compaction-off", user="root")


@test("the key and known_hosts of --ssh-url are examined")
def ssh_url(scratch):
    machine = Machine(scratch)
    machine.lab.sshd()
    os.unlink("/etc/ssh/ssh_known_hosts")
    machine.configure(QUIET + "ssh-url: ann@127.0.0.1\nssh-id: key\n")
    machine.cures("ssh-key-missing", flags=FILE)
    machine.cures("ssh-host-unknown", flags=FILE)
    machine.sh("chmod 644 key", "ann")
    machine.cures("ssh-key-exposed", flags=FILE)
    machine.sh("ssh-keygen -p -N secret -f key", "ann")
    machine.finds("ssh-key-unusable", "ssh-keygen -p", flags=FILE)
    machine.lab.write(".ssh/known_hosts", "host ssh-ed25519 broken\n", "ann", "a")
    machine.finds("ssh-misleading", "known_hosts:", flags=FILE)

    machine.lab.write("/etc/ssh/ssh_config",
                      "Match user peer\n IdentityFile /run/ca/key\n UserKnownHostsFile /run/ca/hosts\n")
    machine.configure(QUIET + "ssh-url: peer@%h\n")
    same(machine.cures("ssh-key-missing", flags=FILE)["where"], "/run/ca/key")
    same(machine.cures("ssh-host-unknown", flags=FILE)["where"], "/run/ca/hosts")


@test("a running hub gets the findings of hub check, and a tunnel those of doctor ssh")
def hub(scratch):
    machine = Machine(scratch)
    lab = machine.lab
    lab.authorize("ann", lab.key("ann"), "restrict,port-forwarding")
    lab.hub()
    same(machine.findings(user="root"), {})
    lab.write("/etc/hosts.deny", "sshd: ALL\n")
    lab.write(".ssh/authorized_keys", "ssh-ed25519 broken\n", "ann", "a")
    lab.config(["AuthorizedKeysFile .ssh/authorized_keys /etc/ssh/keys"])
    said = re.findall(r"(?m)^(\S+): (?:warning|error): ", lab.run("moat hub check")[1])
    machine.findings(user="root")
    same([finding["where"] for finding in machine.report["findings"]], said)
    same(len(said), 3)
    lab.config(["Ciphers aes128-ctr", "MACs no-such-mac"])
    machine.finds("ssh-unusable", "sshd_config", user="root")
    machine.findings()
    has(not_checked(machine), "the hub", "sudo")

    install_units(machine, "moat-tunnel@db")
    lab.write("/etc/moat/tunnels/db.conf", "Host db\n LocalForward nonsense\n")
    machine.findings(user="root")
    places = {finding["where"] for finding in machine.report["findings"]}
    check({"/etc/moat/tunnels/db.conf:2", "moat-tunnel@db.service"} <= places, places)


@test("the listeners and files of running proxies are examined")
def proxies(scratch):
    machine = Machine(scratch)
    machine.authority()
    machine.sign()
    machine.lab.start("moat grpc-proxy start --listen-addr 0.0.0.0:23790 --endpoints https://127.0.0.1:1 "
                      "--cacert tls/ca.pem --cert tls/server.pem --key tls/server.key", "ann")
    proxy = machine.lab.start(f"moat proxy {OPEN} --initial-cluster a=http://127.0.0.1:1", "ann")
    proxy.logs("config.problem")
    machine.finds("proxy-plaintext", "--listen-addr=127.0.0.1:23790")
    machine.finds("clients-plaintext")
    machine.finds("cert-expired", "server.pem", **later(100))
    machine.lacks("compaction-off")


def initialized(scratch):
    machine = Machine(scratch)
    init = machine.lab.start("moat init --members 1 --address 127.0.0.1 --name one", "ann")
    wait_for(lambda: machine.lab.run("moat ctl endpoint health", "ann")[0] == 0, 60, init.log)
    return machine, init


@test("what init has built has no finding, and faults of its directories are cured by pasting")
def enrolment(scratch):
    machine, _ = initialized(scratch)
    wait_for(lambda: not machine.findings(), 20, "no finding")
    for command, wanted in (("chmod 777 .config/moat", "client-dir-exposed"),
                            ("chmod 644 .config/moat/key.pem", "key-exposed"),
                            ("chmod 644 .local/state/moat/ca/ca/tls-1/key.pem", "ca-damaged")):
        machine.sh(command, "ann")
        machine.cures(wanted)
    same(machine.findings(), {})
    machine.finds("client-renewal-overdue", "moat join --renew --dir /home/ann/.config/moat", **later(100))
    machine.finds("client-cert-expired", "moat invite --user root", **later(900))
    machine.sh("rm .config/moat/cert.pem", "ann")
    machine.finds("client-dir-damaged", "cert.pem")


@test("a stopped member of this account, and a CA that nobody attends to, get the commands that start them")
def stopped(scratch):
    machine, init = initialized(scratch)
    init.process.terminate()
    init.ends()
    fix = machine.finds("server-stopped", "the member one", "moat init --dir")["fix"]
    machine.lacks("ca-unattended")
    init = machine.lab.start(fix, "ann").logs("The server runs until")
    wait_for(lambda: not machine.findings(), 30, "no finding")
    init.process.terminate()
    init.ends()
    machine.lab.start("moat server --config-file .local/state/moat/one/moat.yaml", "ann").logs("serving")
    machine.lab.start(machine.finds("ca-unattended")["fix"], "ann")
    wait_for(lambda: not machine.findings(), 30, "no finding")
