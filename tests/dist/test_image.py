"""The container images, used as etcd's image and the Containerfile's image are used."""

import calendar
import json
import re
import shutil
import tarfile
import time
from pathlib import Path

from containers import ADDRESS
from harness import WAIT_S, LeftOut, check, has, optional, peer, run, same, test, wait_for
from howto import blocks
from previous_release import LAST_RELEASE, LATEST, PREVIOUS, RELEASE_0_4, require

VERSION = re.search(r"^  version: '(.*)',", Path("meson.build").read_text("utf-8"), re.M)[1]
MOAT = f"localhost/moat:{VERSION}"
ETCD = f"localhost/moat/etcd:3.7.0-moat.{VERSION}"
ARCHIVES = {MOAT: f"moat-v{VERSION}-image.oci.tar", ETCD: f"moat-v{VERSION}-etcd-image.oci.tar"}
ELF_MACHINES = {"amd64": 62, "arm64": 183}
PODMAN = "podman --cgroup-manager cgroupfs --events-backend none"
GET = "etcdctl get k --print-value-only"
RUNNING = "The server runs until"


def prepare(host):
    for image, archive in ARCHIVES.items():
        shutil.copy(f"build/dist/{archive}", host.path)
        host.sh(f"docker load --input {archive}")
        if host.sh("dpkg --print-architecture") == "arm64":
            host.sh(f"docker tag {image}-arm64 {image}")


def make_image(host, name, programs, setup="", instructions=()):
    """Create an image of this machine's programs and their libraries. `setup` runs in its root."""
    root = host.path / name
    if not root.exists():
        (root / "usr/bin").mkdir(parents=True)
        for program in programs:
            shutil.copy(program, root / "usr/bin")
            for library in re.findall(r"(/\S+) \(", run(["ldd", program])[1].decode()):
                run(["cp", "--parents", library, root])
        changes = " ".join(f"--change '{line}'" for line in instructions)
        host.sh(f"cd {name}\n{setup}\ntar --numeric-owner -c . | docker import {changes} - {name}")
    return name


def real_etcd(host):
    programs = [peer(f"etcd-3.7/{name}", f"etcd-3.4/{name}") for name in ("etcd", "etcdctl")]
    return make_image(host, "real-etcd", programs, "",
                      ['CMD ["etcd"]', "ENV ETCD_HEARTBEAT_INTERVAL=10 ETCD_ELECTION_TIMEOUT=100"])


def containerfile_image(host, program):
    """A release's program with the Containerfile's settings, and the IDs that Debian 12 assigned."""
    text = Path("Containerfile").read_text("utf-8").replace("\\\n", "")
    return make_image(host, "moat-" + Path(program).parent.name, [require(program)],
                      "mkdir etc; echo moat:x:100:101::/var/lib/moat: >etc/passwd\n"
                      "install -d -o 100 -g 101 -m 700 var/lib/moat",
                      [*re.findall(r"^(?:ENV|VOLUME|EXPOSE|CMD) .*", text, re.M), "USER moat"])


def fill(container, ctl="etcdctl"):
    container.exec(f"{ctl} put k v")
    return container.stop()


def expect_value(container):
    same(container.exec(GET), "v")
    container.stop()


# ---- The archives ----


@test("skopeo finds for each architecture at most 8 MB, with its program, the notices and no shell")
def contents(host):
    sizes = {}
    for image, archive in ARCHIVES.items():
        for arch, machine in ELF_MACHINES.items():
            host.sh(f"skopeo --override-arch {arch} copy oci-archive:{archive}:{image.split(':')[1]} dir:one")
            files = list((host.path / "one").iterdir())
            sizes[arch] = sum(path.stat().st_size for path in files)
            check(sizes[arch] <= 8_000_000, sizes)
            with tarfile.open(max(files, key=lambda path: path.stat().st_size)) as layer:
                same([e.name for e in layer if e.isfile() and e.mode & 0o111], ["usr/local/bin/moat"])
                same(layer.extractfile("usr/local/bin/moat").read(19)[18], machine)
                has(layer.extractfile("usr/share/doc/moat/NOTICES").read().decode(), "glibc", "tzdata")
                has(layer.extractfile("etc/ssl/certs/ca-certificates.crt").read().decode(), "BEGIN CERT")
        same(host.sh(f"docker inspect --format '{{{{.Architecture}}}}' {image}-arm64"), "arm64")
    return str(sizes)


@test("Podman, containerd and Docker's containerd store load and run both images")
def other_runtimes(host):
    host.write("second.json", '{"features": {"containerd-snapshotter": true}}')
    docker = "docker --host unix:///run/second.sock"
    # In the same network namespace, this daemon would remove the first one's bridge.
    pid = host.daemon("unshare --net dockerd --config-file second.json --host unix:///run/second.sock "
                      "--data-root /var/lib/second --exec-root /run/second --pidfile /run/second.pid "
                      "--containerd-namespace second")
    host.soon(f"{docker} version")
    for image, archive in ARCHIVES.items():
        for load, start in (
                (f"{PODMAN} load --input", f"{PODMAN} run --rm --network none --ulimit host {image}"),
                (f"{docker} load --input", f"{docker} run --rm --network host {image}"),
                ("ctr images import", f"ctr run --rm {image} one")):
            host.sh(f"{load} {archive}")
            has(host.sh(f"{start} moat version"), VERSION)
    host.sh(f"kill {pid}")


# ---- In place of etcd's image ----


@test("etcd's docker run line serves etcd's client, stops on SIGTERM, and keeps its data")
def docker_run(host):
    line = (f"-p 2379:2379 -p 2380:2380 --volume=data:/etcd-data {ETCD} /usr/local/bin/etcd "
            f"--data-dir=/etcd-data --name node1 --initial-cluster node1=http://{ADDRESS}:2380 "
            f"--initial-advertise-peer-urls http://{ADDRESS}:2380 --listen-peer-urls http://0.0.0.0:2380 "
            f"--advertise-client-urls http://{ADDRESS}:2379 --listen-client-urls http://0.0.0.0:2379")
    server = host.start(line)
    host.sh(f"{real_etcd(host)}/usr/bin/etcdctl --endpoints http://{ADDRESS}:2379 put k v")
    same(server.stop(), 0)
    expect_value(host.start(line))
    has(host.refused(line.replace(ETCD, MOAT)), "conflicting environment variable", "moat/etcd")


@test("three members from a Compose file become healthy, and keep their data in new containers")
def compose(host):
    names = ["etcd1", "etcd2", "etcd3"]
    services = {name: {
        "image": ETCD,
        "volumes": [f"{name}:/etcd-data"],
        "healthcheck": {"test": ["CMD", "etcdctl", "endpoint", "health"], "interval": "1s", "retries": 60},
        "environment": {
            "ETCD_NAME": name,
            "ETCD_DATA_DIR": "/etcd-data",
            "ETCD_LISTEN_CLIENT_URLS": "http://0.0.0.0:2379",
            "ETCD_LISTEN_PEER_URLS": "http://0.0.0.0:2380",
            "ETCD_ADVERTISE_CLIENT_URLS": f"http://{name}:2379",
            "ETCD_INITIAL_ADVERTISE_PEER_URLS": f"http://{name}:2380",
            "ETCD_INITIAL_CLUSTER": ",".join(f"{each}=http://{each}:2380" for each in names),
            "ETCD_INITIAL_CLUSTER_STATE": "new",
            "ETCDCTL_API": "3",
        }} for name in names}
    host.write("compose.yaml",
               json.dumps({"name": "three", "services": services, "volumes": dict.fromkeys(names)}))
    host.sh("docker compose up --wait; docker compose exec -T etcd1 etcdctl put k v")
    host.sh("docker compose down; docker compose up --wait")
    same(host.sh(f"docker compose exec -T etcd3 {GET}"), "v")
    for words in ("etcdctl endpoint health --cluster", "etcdctl snapshot save /tmp/db",
                  "etcdutl snapshot restore /tmp/db --data-dir /etcd-data/restored --name default "
                  "--initial-cluster default=http://localhost:2380 "
                  "--initial-advertise-peer-urls http://localhost:2380"):
        host.sh(f"docker compose exec -T etcd2 {words}")
    expect_value(host.start(f"-v three_etcd2:/v {ETCD} etcd --data-dir /v/restored"))


@test("the manual's Compose file serves on loopback, and keeps its data in a new container")
def compose_of_the_manual(host):
    host.write("manual.yaml", blocks("docs/howto/install.md", "Docker Compose", language="yaml")[0].text)
    project = "docker compose --project-name manual --file manual.yaml"
    host.sh(f"{project} up --wait; {real_etcd(host)}/usr/bin/etcdctl put k v")
    host.sh(f"{project} down; {project} up --wait")
    same(host.sh(f"{project} exec -T moat {GET}"), "v")
    host.sh(f"{project} down")


@test("the default commands work with a read-only root, no capabilities and a UID without an account")
def restricted(host):
    for image, name in ((MOAT, "moat"), (ETCD, "etcd")):
        host.sh(f"install -d -o 54321 own-{name}; mkdir -m 700 own-{name}/lost+found")
        line = (f"--read-only --cap-drop ALL --security-opt no-new-privileges --user 54321:0 "
                f"-v $PWD/own-{name}:/var/lib/{name} {image}")
        server = host.start(line)
        server.exec(f"etcdctl snapshot save /var/lib/{name}/saved.db")
        server.exec("etcdctl defrag")
        same(fill(server), 0)
        expect_value(host.start(line))


@test("TZ accepts current and old names of time zones")
def time_zones(host):
    host.write("request.json", '{"CN": "a"}')
    for zone in ("Asia/Kolkata", "Asia/Calcutta"):
        begun = int(time.time())
        said = host.once(f"-i -e TZ={zone} {ETCD} moat cfssl genkey - <request.json 2>&1")
        logged = time.strptime(re.search(r"(.{19}) \[INFO]", said)[1], "%Y/%m/%d %H:%M:%S")
        check(begun <= calendar.timegm(logged) - 5.5 * 3600 <= time.time(), said)


KUBEADM = f"""\
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: {ADDRESS}}}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
etcd: {{local: {{imageRepository: localhost/moat, imageTag: {ETCD.split(":")[1]}}}}}
kubernetesVersion: """
KUBELET = """\
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: /etc/kubernetes/manifests
authentication: {webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
protectKernelDefaults: true
failSwapOn: false
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: {nodefs.available: 0%}
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
"""


@test("the how-to switches kubeadm's etcd, the three probes succeed, and a restart keeps the data")
def kubeadm(host):
    if host.run("command -v kubeadm")[0]:
        raise LeftOut("needs kubeadm and the kubelet; install micromamba")
    peer("etcd-3.7/etcd")  # etcd 3.4 lacks some of the manifest's flags
    ctr = "ctr --namespace k8s.io"
    host.sh("tar -cC /usr/bin catatonit | "
            """docker import --change 'CMD ["/catatonit", "-P"]' - localhost/pause:1""")
    for image in ("localhost/pause:1", real_etcd(host)):
        host.sh(f"docker save {image} | {ctr} images import -")
    host.write("kubeadm.yaml", KUBEADM + host.sh("kubeadm version -o short"))
    for phase in ("certs all", "etcd local"):
        host.sh(f"kubeadm init phase {phase} --config kubeadm.yaml")
    manifest = "/etc/kubernetes/manifests/etcd.yaml"
    host.sh(f"grep {ETCD} {manifest}; sed -i 's|{ETCD}|{real_etcd(host)}|' {manifest}")
    host.write("kubelet.yaml", KUBELET)
    ctl = (f"{real_etcd(host)}/usr/bin/etcdctl --endpoints https://{ADDRESS}:2379 "
           "--cacert /etc/kubernetes/pki/etcd/ca.crt --cert /etc/kubernetes/pki/apiserver-etcd-client.crt "
           "--key /etc/kubernetes/pki/apiserver-etcd-client.key")
    pid = host.daemon("kubelet --config kubelet.yaml -v 3")
    try:
        host.soon(f"{ctl} put k v")
        swap, has_started, _ = blocks("docs/howto/migrate-from-etcd.md", "kubeadm")
        host.sh(swap.text)
        host.soon(has_started.text)
        host.soon("grep switch.finished /var/log/pods/*/etcd/0.log")
        pod = host.sh("grep -l switch.finished /var/log/pods/*/etcd/0.log").split("_")[-1].split("/")[0]
        for probe in ("Startup", "Liveness", "Readiness"):
            host.soon(f"grep 'Probe succeeded.*{probe}.*{pod}' kubelet.log")
        host.sh(f"{ctr} tasks kill --signal KILL $({ctr} containers list -q 'image==\"{ETCD}\"')")
        host.soon("grep 'ready to serve' /var/log/pods/*/etcd/1.log")
        same(host.sh(f"{ctl} get k"), "k\nv")
    finally:
        host.run(f"kill {pid}; {ctr} tasks list -q | xargs -r {ctr} tasks delete --force")


# ---- In place of the Containerfile's image ----


@test("moat init and moat join create a cluster of containers, which survives their replacement")
def init_and_join(host):
    def member(name, command, ready=RUNNING):
        return host.start(f"--network members --hostname {name} -v {name}:/var/lib/moat {MOAT} {command}",
                          ready)

    host.sh("docker network create members")
    members = [member("m1", "moat init --address m1", "moat join")]
    wait_for(lambda: members[0].log().count("moat join moat1") == 2, WAIT_S, "two invitations")
    for name, line in zip(("m2", "m3"), re.findall(r"moat join moat1\S+", members[0].log()), strict=True):
        members.append(member(name, f"{line} --address {name}"))
    members[0].logs(RUNNING)
    members[0].exec("moat ctl put k v")
    same([each.stop() for each in members], [0, 0, 0])
    members = [member("m3", "moat join", ""), member("m2", "moat join", ""), member("m1", "moat init")]
    host.soon(f"docker exec {members[2].name} moat ctl endpoint health --cluster")
    same(members[2].exec("moat ctl get k"), "k\nv")


@test("the volumes of moat server 0.2.0 to 0.5.0 keep working")
def old_server(host):
    older = [optional(require, program) for program in (PREVIOUS, LATEST, RELEASE_0_4)]
    for program in filter(None, (*older, LAST_RELEASE)):
        old = containerfile_image(host, program)
        fill(host.start(f"-v {old}:/var/lib/moat {old}"), "moat ctl")
        expect_value(host.start(f"-v {old}:/var/lib/moat {MOAT}"))


@test("the volume of moat init 0.3.0 keeps working, also with the command /usr/bin/moat")
def old_init(host):
    options, command = "-v old:/var/lib/moat --hostname etcd", "/usr/bin/moat init --members 1 --address etcd"
    fill(host.start(f"{options} {containerfile_image(host, LATEST)} {command}", RUNNING), "moat ctl")
    has(host.refused(f"{options} {MOAT}"), "holds the cluster member")
    same(host.start(f"{options} {MOAT} {command}", RUNNING).exec("moat ctl get k"), "k\nv")


@test("the image moat has the Containerfile's settings")
def same_settings(host):
    old = containerfile_image(host, LAST_RELEASE)
    built, released = (image["Config"] for image in
                       json.loads(host.sh(f"docker inspect {old} {MOAT}")))
    for key in ("Cmd", "Volumes", "ExposedPorts"):
        same(released[key], built[key])
    same({name for name in released["Env"] if not name.startswith("PATH=")}, set(built["Env"]))
    has(Path("Containerfile").read_text("utf-8"), f"USER {released['User']}\n")


# ---- Volumes with etcd's data ----


@test("only the image etcd switches etcd's volumes, and etcd's image can return until the takeover")
def etcds_volume(host):
    options = "-v data:/d -v wal:/w -e ETCD_DATA_DIR=/d -e ETCD_WAL_DIR=/w/wal"
    fill(host.start(f"{options} {real_etcd(host)}"))
    before = host.contents("data"), host.contents("wal")
    has(host.refused(f"-v wal:/w -e ETCD_WAL_DIR=/w/wal {ETCD}"), "is an etcd WAL file")
    for words in (options, "-v data:/var/lib/moat"):
        has(host.refused(f"{words} {MOAT}"), "may have etcd's data", "--user")
        has(host.refused(f"--user 0 {words} {MOAT}"), "is an etcd data directory")
    same((host.contents("data"), host.contents("wal")), before)
    expect_value(host.start(f"{options} -e MOAT_HOLD_TAKEOVER=true {ETCD}"))
    expect_value(host.start(f"{options} {real_etcd(host)}"))
    server = host.start(f"{options} {ETCD}")
    server.logs("switch.finished")
    expect_value(server)
    expect_value(host.start(f"{options} {ETCD}"))


@test("no image starts empty beside data in a default directory of an etcd image, readable or not")
def overlooked(host):
    etcd = f"-v data:/d {real_etcd(host)} etcd --data-dir /d"
    fill(host.start(etcd))
    before = host.contents("data")
    for path in ("/var/lib/etcd", "/var/lib/etcd/one.etcd", "/default.etcd", "/bitnami/etcd/data"):
        for image in (ETCD, MOAT):
            has(host.refused(f"-v data:{path} {image}"), "in place of etcd", path)
    for path, words in (("/etcd-data", f"{ETCD} etcd --data-dir etcd-data"),
                        ("/var/lib/etcd", f"{MOAT} moat init --members 1"),
                        ("/var/lib/moat", ETCD), ("/var/lib/moat/default.etcd", MOAT)):
        has(host.refused(f"-v data:{path} {words}"), "in place of etcd", path)
    for choice in ("MOAT_IGNORE_ETCD=1", "ETCD_DATA_DIR=/tmp/new"):
        same(host.start(f"-v data:/var/lib/etcd -e {choice} {MOAT}").exec(GET), "")
    same(host.contents("data"), before)
    expect_value(host.start(etcd))
    fill(host.start(f"-v own:/var/lib/moat {MOAT}"))
    expect_value(host.start(f"-v own:/var/lib/moat -v data:/var/lib/etcd {MOAT}"))
