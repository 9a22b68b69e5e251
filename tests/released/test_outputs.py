"""What scripts and monitoring systems read from a running installation, recorded in offer/outputs.txt.

Each line has a source and one fact: the path and type of a JSON value, a field's name, a
configuration keyword, or a metric with its labels or type."""

import json
import re

import offer
from harness import Scratch, check, test, wait_for
from invited import CA, Local

ACCESS = offer.HERE + "/../access-1.yaml"
FIRST = "--endpoints https://127.0.0.1:2379"
PLAIN = "--endpoints http://127.0.0.1:3379"
KEY = "--key restore.key"

# (command, arguments), in the order in which they run. Each gets "-w json".
CHANGES = [
    ("ctl put", "/web/a 2 --prev-kv"),
    ("ctl del", "/web/b --prev-kv"),
    ("ctl txn", "< txn"),
    ("ctl lease grant", "1000"),
    ("ctl role add", "readers"),
    ("ctl role grant-permission", "readers readwrite /a /b"),
    ("ctl user add", "eve --no-password"),
    ("ctl user grant-role", "eve readers"),
    ("invite", "--user app --read /motd --write '/app/*' --may inspect --no-wait"),
    ("access test", "access.yaml"),
    ("access plan", "access.yaml"),
    ("access apply", "access.yaml"),
    ("access who-can", "read /web/a"),
    ("access graph", "access.yaml"),
    ("access ssh", "access.yaml --for hub --out hub"),
    ("pki init", "--dir pki"),
    ("pki issue", "--dir pki web --profile server --host web"),
    ("pki renew", "--dir pki web"),
    ("pki inspect", "--dir pki web"),
    ("pki lint", "--dir pki"),
    ("pki revoke", "--dir pki web"),
    ("pki crl", "--dir pki"),
    ("pki list", "--dir pki"),
    ("pki verify", f"--dir {CA}"),
    ("pki names", f"--dir {CA} --san etcd.test"),
    ("pki seal", f"--dir {CA} --new-key --recovery-key new.key --yes"),
    ("pki rotate-ca --status", f"--dir {CA}"),
    ("backup init", "objects"),
]
# These also run with "-w fields".
ETCD_QUERIES = [
    ("ctl get", "--prefix /web/"),
    ("ctl lease list", ""),
    ("ctl member list", ""),
    ("ctl alarm list", ""),
    ("ctl endpoint status", ""),
    ("ctl endpoint health", ""),
    ("ctl endpoint hashkv", ""),
    ("ctl role list", ""),
    ("ctl role get", "readers"),
    ("etcdutl snapshot status", "saved.db"),
]
QUERIES = [
    ("ctl auth status", ""),
    ("ctl user list", ""),
    ("ctl user get", "eve"),
    ("ctl level", ""),
    ("ctl env", ""),
    ("ctl top", FIRST),
    ("ctl member top", ""),
    ("ctl du", "/"),
    ("ctl limits", ""),
    ("invite --list", ""),
    ("probe", "https://127.0.0.1:2379 --access access.yaml"),
    ("backup drill", KEY),
    ("backup status", "--verify"),
    ("backup log", f"{KEY} --values"),
    ("backup restore", f"{KEY} --out restored.db"),
    ("backup restore --to-cluster", f"{KEY} --prefix /web/ --yes"),
    ("backup prune", "--dry-run"),
    ("audit show", "audit.log"),
    ("audit verify", "audit.log"),
    ("audit compare", "audit.log audit.copy"),
    ("doctor", ""),
    ("doctor tls", "--cert access.yaml"),
    ("doctor ssh", "authorized_keys"),
    ("tunnel status", ""),
]
HUB_CHANGES = [("hub invite", "web --listen 8005"), ("hub invite --list", ""), ("hub revoke", "web")]
PAGES = {
    "member": "--cacert .config/moat/servers.pem --cert .config/moat/cert.pem --key .config/moat/key.pem "
              "https://127.0.0.1:2379",
    "server": "http://127.0.0.1:3379",
    "backup run": "http://127.0.0.1:9001",
    "hub": "http://127.0.0.1:9002",
    "grpc-proxy": "http://127.0.0.1:9003",
    "proxy": "http://127.0.0.1:9004",
}
PATHS = {
    "member": ("/metrics", "/health", "/version"),
    "server": ("/v2/keys", "/metrics", "/v2/members", "/v2/stats/self", "/v2/stats/store"),
    "backup run": ("/metrics", "/health"),
    "hub": ("/metrics",),
    "grpc-proxy": ("/health", "/proxy/health", "/proxy/metrics"),
    "proxy": ("/v2/config/local/proxy", "/v2/keys", "/metrics"),
}
# These appear only after recent activity, or on some machines, so they are not recorded.
OCCASIONAL = re.compile(r"ctl top\t\.(prefixes|reads|watchers|slow)|doctor\t\.(findings|not_checked)\[\]"
                        r"|_p99_seconds|round_trip_ms"
                        r"|ctl top\t\.(biggest|leased_keys)|doctor\t\.note|backup log\t\.lease")
TYPES = {str: "string", int: "number", float: "number", bool: "boolean", list: "array", dict: "object"}


def shape(value, path=""):
    """The paths in a JSON value with their types. The elements of an array share one path."""
    if value is not None:
        yield f"{path or '.'} {TYPES[type(value)]}"
    if isinstance(value, dict):
        for key, member in value.items():
            yield from shape(member, f"{path}.{key}")
    elif isinstance(value, list):
        for element in value:
            yield from shape(element, path + "[]")


def shapes(text):
    """Like shape, for a text with one or more JSON values."""
    while text := text.lstrip():
        value, end = json.JSONDecoder().raw_decode(text)
        yield from shape(value)
        text = text[end:]


def json_outputs(cluster, commands):
    for command, arguments in commands:
        status, out, err = cluster.lab.run(f"moat {command} -w json {arguments}", "ann")
        check(status in (0, 1) and out, f"moat {command} exits with {status}:", err)  # 1: it has findings
        yield command, shapes(out)


def start_services(cluster):
    lab = cluster.lab
    lab.authorize("tun", lab.key("ann"))
    lab.hub(options="--metrics 9002")
    cluster.start("moat tunnel -N -R 8001:localhost:80 -L 8002:localhost:8001 tun@server")
    wait_for(lambda: lab.run("moat tunnel status --check", "ann")[0] == 0, 30, "the tunnel")
    peer = "http://127.0.0.1:3380"
    server = cluster.start(f"moat server --data-dir plain --audit-log audit.log --listen-peer-urls {peer} "
                           f"--initial-advertise-peer-urls {peer} --initial-cluster default={peer} "
                           f"--listen-client-urls {PAGES['server']} "
                           f"--advertise-client-urls {PAGES['server']}")
    server.logs("ready to serve")
    cluster.sh(f"moat ctl {PLAIN} role add audited")
    cluster.sh(f"moat ctl {PLAIN} member add absent --learner --peer-urls http://127.0.0.1:4380")
    cluster.sh(f"curl -sf -X PUT {PAGES['server']}/v2/keys/a -d value=1")
    cluster.start(f"moat grpc-proxy start {PLAIN} --listen-addr 127.0.0.1:9003")
    cluster.start(f"moat proxy --initial-cluster default={peer} --listen-client-urls {PAGES['proxy']}")
    return server


def metrics(text):
    """A family has its type even before it has a sample."""
    return [*offer.metrics(text), *re.findall(r"^# (TYPE .*)", text, re.M)]


def pages(cluster):
    for service, paths in PATHS.items():
        for path in paths:
            line = f"curl -sf {PAGES[service]}{path}"
            text = wait_for(lambda line=line: cluster.lab.run(line, "ann")[1], 30, line)
            yield f"{service} {path}", metrics(text) if path.endswith("/metrics") else shapes(text)


def outputs(scratch):
    """Set up one of everything, and yield (source, facts)."""
    cluster = Local(scratch, "tun").form()
    server = start_services(cluster)
    with open(ACCESS, encoding="utf-8") as file:
        cluster.lab.write("access.yaml", file.read(), "ann")
    cluster.lab.write("txn", "\nput /web/c 1\nget /web/c\n\n\n", "ann")
    cluster.lab.write("authorized_keys", "ssh-ed25519 damaged\n", "ann")
    cluster.sh("moat ctl put /web/a 1 && moat ctl put /web/b 1")
    yield from json_outputs(cluster, CHANGES)

    cluster.sh("moat backup run --once && moat ctl put /web/a 3 && moat backup run --once")
    cluster.sh(f"moat ctl put /web/a 4 && moat ctl {FIRST} snapshot save saved.db")
    wait_for(lambda: "audited" in cluster.sh("tee audit.copy < audit.log"), 30, "a line in the audit log")
    yield from json_outputs(cluster, ETCD_QUERIES + QUERIES)
    for command, arguments in ETCD_QUERIES:
        text = cluster.sh(f"moat {command} -w fields {arguments}")
        yield f"{command} -w fields", re.findall(r'^"(\w+)" :', text, re.M)
    yield "hub status", shapes(cluster.lab.sh("moat hub status -w json"))
    for command, arguments in HUB_CHANGES:
        yield command, shapes(cluster.lab.sh(f"moat {command} -w json {arguments}"))
    for command in ("hub -T", "tunnel -G server"):
        yield command, re.findall(r"^\w+", cluster.lab.sh(f"moat {command}"), re.M)

    cluster.start(f"moat backup run --listen-metrics-urls {PAGES['backup run']}").logs("backup.following")
    wait_for(lambda: "learner_lag" in cluster.sh(f"curl -sf {PAGES['server']}/metrics"), 30, "a measured lag")
    yield from pages(cluster)
    cluster.stop(server)
    yield from json_outputs(cluster, [("recover report", "--data-dir plain | tee report"),
                                      ("recover compare", "report"), ("leave", "--dir nowhere")])


def facts(scratch):
    return {f"{source}\t{fact}" for source, found in outputs(scratch) for fact in found}


def record(_version):
    with Scratch() as scratch:
        offer.add("outputs", [fact for fact in facts(scratch) if not OCCASIONAL.search(fact)])


@test("machine-readable output, and the metrics and routes of all services, keep their released fields")
def fields(scratch):
    return offer.nothing_gone("outputs", facts(scratch))
