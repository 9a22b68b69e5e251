"""Every fix of `moat doctor` that edits a file leaves a server that starts.

Each case makes a mistake, pastes the printed fix, and starts the server. The first test reads the rules in
src/, and fails if a rule with such a fix has no case.
"""

import functools
import re
from pathlib import Path
from typing import NamedTuple

from examined import CONFIG, FILE, QUIET, SECURE, Machine
from harness import check, has, same, test
from howto import CHECKOUT
from pki_lab import later

OPEN = "listen-client-urls: http://0.0.0.0:2379\nadvertise-client-urls: http://10.0.0.1:2379\n"
HTTPS = "listen-client-urls: https://127.0.0.1:2379\nadvertise-client-urls: https://127.0.0.1:2379\n"
PAIR = "  cert-file: tls/server.pem\n  key-file: tls/server.key\n"
CA = "  trusted-ca-file: tls/ca.pem\n"
CLIENTS = "client-transport-security:\n" + PAIR
PEERS = ("listen-peer-urls: https://127.0.0.1:2380\ninitial-advertise-peer-urls: https://127.0.0.1:2380\n"
         "peer-transport-security:\n" + PAIR)
PKI = "pki: pki/issued/n1\n"
MEMBER = "moat pki init && moat pki issue n1 --profile member --host 127.0.0.1"
ISSUED = "moat pki init && moat pki issue n1 --profile server --host 127.0.0.1"
SHORT = ISSUED.replace("&&", "&& sed -i '/^  server:/s/life: [0-9a-z]*/life: 10d/' pki/policy.yaml &&")
FROM_CA = SECURE.replace("tls/server.pem", "pki/issued/n1/cert.pem").replace(
    "tls/server.key", "pki/issued/n1/key.pem").replace("tls/", "pki/")
CLUSTER = "initial-cluster: a=http://127.0.0.1:2380\ninitial-advertise-peer-urls: http://127.0.0.1:{}\n"
SIGN = """openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=middle \
    -keyout /run/ca/middle -CA tls/ca.pem -CAkey /run/ca/ca >>tls/ca.pem"""


class Case(NamedTuple):
    """A mistake, and the rule that reports it."""

    rule: str
    settings: str
    prepare: str = ":"  # a command that ann runs first
    days: int = 0  # how far the clock is ahead
    said: str = ""  # what the fix asks for
    waits: bool = False  # the server starts, and then waits for other members


SETTINGS = [
    Case("setting-ignored", "log-levl: info\n"),
    Case("setting-ignored", "name: a\nname: b\n"),
    Case("force-new-cluster", "force-new-cluster: true\n"),
    Case("v2-open", OPEN + "enable-v2: true\n"),
    Case("compaction-off", "auto-compaction-retention: 0\n"),
    Case("compaction-off", "auto-compaction-mode: revision\nauto-compaction-retention: 0\n"),
    Case("trusted-proxy-ignored", "trusted-proxy: proxy\n" + HTTPS + CLIENTS),
    Case("clients-plaintext", OPEN),
    Case("clients-plaintext", OPEN.replace("0.0.0.0:2379", "10.0.0.1:2379,http://localhost:2379")),
    Case("clients-plaintext", OPEN + CLIENTS),
    Case("peers-plaintext", "listen-peer-urls: http://10.0.0.1:2380\n"),
    Case("clients-no-certificates", HTTPS + CLIENTS),
    Case("peers-no-certificates", PEERS),
    Case("clients-no-crl", HTTPS + CLIENTS + CA),
    Case("peers-skip-verify", PEERS + CA + "  skip-client-san-verification: true\n"),
    Case("shared-ca", SECURE + PEERS + CA),
    Case("http-with-files", CLIENTS),
    Case("http-with-cert-auth", CLIENTS + CA + "  client-cert-auth: true\n"),
    Case("limits-unchecked", HTTPS + CLIENTS + "  crl-file: tls/crl.pem\n"),
    Case("bootstrap-refused", "name: typo\n" + CLUSTER.format(2380)),
    Case("bootstrap-refused", "name: a\n" + CLUSTER.format(7001)),
    Case("srv-domain-not-covered",
         PEERS + CA + "discovery-srv: example.invalid\ndiscovery-srv-require-domain: true\n", waits=True),
]
FILES = [
    Case("file-joined", SECURE,
         'cd tls; printf %s "$(cat server.pem)" | cat - ca.pem >joined && mv joined server.pem'),
    Case("file-bom", SECURE, r"sed -i '1s/^/\xef\xbb\xbf/' tls/server.pem"),
    Case("file-indented", SECURE, "sed -i 's/^/  /' tls/server.key"),
    Case("file-crlf", SECURE, r"sed -i 's/$/\r/' tls/ca.pem"),
    Case("ca-trusts-issuer", SECURE, SIGN),
    Case("ca-key-readable", SECURE, "cp /run/ca/ca tls/ca.key", said="secret\nsecret\n"),
    Case("jwt-key-empty", "auth-token: jwt,sign-method=ES256,priv-key=tls/jwt.key\n"),
]
WITH_CA = [
    Case("pki-cert-auth-off", PKI + HTTPS + "client-transport-security:\n  client-cert-auth: false\n",
         MEMBER),
    Case("http-with-pki", PKI + HTTPS.replace("https", "http"), MEMBER),
    Case("pki-wrong-profile", PKI + HTTPS, ISSUED),
    Case("url-not-covered", PKI + HTTPS.replace("127.0.0.1", "10.0.0.1"), MEMBER),
    Case("name-none", FROM_CA, "moat pki init && moat pki issue n1 --profile client"),
    Case("usage-server", FROM_CA, ISSUED.replace("server", "client")),
]
DATED = [
    Case("cert-soon", FROM_CA, SHORT, days=9),
    Case("cert-expired", FROM_CA, SHORT, days=11),
    Case("crl-soon", FROM_CA, ISSUED, days=85),
    Case("crl-expired", FROM_CA, ISSUED, days=100),
    Case("ca-expired", FROM_CA, ISSUED, days=4000),
]
# The rules with a test of their own, below.
SINGLE = {"discovery-skip-verify", "data-dir-etcd", "ssh-host-unknown", "ssh-key-unusable"}
# This fix needs systemd, so tests/deb/hardened.sh pastes it.
WITH_SYSTEMD = {"service-sandbox"}
# The search finds these too, but they print no command that changes a server's file.
EXEMPT = {
    "file-kind": "is advice in words, for a file with which the server does not start",
    "ca-rotation-blocked": "only prints a status",
    "ca-copy-invalid": "runs `moat pki crl` on the CA's machine, as crl-expired does",
    "crl-differs": "likewise",
    "crl-not-published": "likewise",
}
# The search misses this one, because src/etcd/review/files.c replaces the fix of its row.
BORROWED = {"usage-server"}

# ---- The list of fixes ----

FOLDERS = ("etcd/review", "core/diag", "doctor", "pki/doctor", "ssh/config")
# A command in a string that changes or replaces an existing file.
EDIT = re.compile(r'"[^"\n]*(sed -i| >>?(%s|\{path\})|&& mv %s|ssh-keygen -p|moat pki (renew|crl|rotate-ca))')
FUNCTION = re.compile(r"^(static )?[a-z][^\n;(=]*?(\w+)\([^;{]*\)\n\{\n(.*?)^\}", re.M | re.S)
ROW = re.compile(r'\{\s*"([a-z0-9-]+)",\s+(\w+),(.*?)\}[,;]\n', re.S)


def rules_that_edit():
    """The rules whose fix is such a command, or whose check calls a function that writes one."""
    files = {path: path.read_text("utf-8")
             for folder in FOLDERS for path in Path(CHECKOUT, "src", folder).rglob("*.c")}
    bodies = {(path if static else None, name): (path, body)
              for path, text in files.items() for static, name, body in FUNCTION.findall(text)}

    def edits(path, name, seen):
        key = (path, name) if (path, name) in bodies else (None, name)
        if key not in bodies or key in seen:
            return False
        seen.add(key)
        home, body = bodies[key]
        return EDIT.search(body) or any(edits(home, call, seen) for call in re.findall(r"(\w+)\(", body))

    return {rule for path, text in files.items() for rule, function, rest in ROW.findall(text)
            if EDIT.search(rest) or edits(path, function, set())}


@test("each rule whose fix edits a file has a case here")
def complete(_scratch):
    tested = {case.rule for case in SETTINGS + FILES + WITH_CA + DATED} | SINGLE | WITH_SYSTEMD
    same(sorted(rules_that_edit() | BORROWED), sorted(tested | set(EXEMPT)))


# ---- Pasting them ----

def prepared(scratch):
    machine = Machine(scratch)
    machine.authority()
    machine.sign()
    machine.sh("cp -a tls fresh", "ann")
    return machine


def reset(machine, settings, prepare=":"):
    machine.sh(f"rm -rf data tls pki && cp -a fresh tls && {prepare}", "ann")
    own = {line.split(":")[0] for line in settings.splitlines()}
    machine.configure("".join(line for line in QUIET.splitlines(True) if line.split(":")[0] not in own)
                      + settings)


def paste(machine, case):
    reset(machine, case.settings, case.prepare)
    clock = later(case.days) if case.days else {}
    fix = machine.finds(case.rule, flags=FILE, **clock)["fix"]
    machine.sh(fix, "ann", case.said, **clock)
    machine.lacks(case.rule, "config-refused", flags=FILE, **clock)
    if case.waits:
        machine.lab.start(f"moat server {FILE}", "ann").logs("SRV").kill()
    else:
        machine.serve(**clock).kill()


def paste_all(scratch, cases):
    machine = prepared(scratch)
    for case in cases:
        paste(machine, case)


@test("the server starts after each fix of its settings")
def server_settings(scratch):
    paste_all(scratch, SETTINGS)


@test("the server starts after each fix of a certificate or key file")
def pem_files(scratch):
    paste_all(scratch, FILES)


@test("the server starts after each fix with moat pki")
def with_ca(scratch):
    paste_all(scratch, WITH_CA + DATED)


# ---- Keys ----

def text(machine):
    return machine.sh(f"cat '{CONFIG}'")


@test("ca-file is explained as the older name, and is deleted or renamed in its own section only")
def older_name(scratch):
    machine = prepared(scratch)
    old = "  ca-file: tls/ca.pem\n"
    for before, after, effect in (
        (HTTPS + CLIENTS + old + CA, HTTPS + CLIENTS + CA, "is already set"),
        (HTTPS + CLIENTS + old, HTTPS + CLIENTS + CA, "clients will then need certificates"),
        (PEERS + old, PEERS + CA, "members will then need certificates"),
    ):
        reset(machine, before)
        machine.cures("setting-ignored", "older name of", ".trusted-ca-file", effect, flags=FILE)
        same(text(machine), QUIET + after)
        machine.serve().kill()
    reset(machine, HTTPS + CLIENTS + old + PEERS + old + CA)
    machine.sh(machine.finds("setting-ignored", "peer-transport-security.ca-file", flags=FILE)["fix"], "ann")
    same(text(machine), QUIET + HTTPS + CLIENTS + old + PEERS + CA)
    machine.serve().logs("client-transport-security.ca-file is ignored (it is the older name of")


@test("the fix for missing client certificates adds no key that another fix renames")
def renamed_and_required(scratch):
    machine = prepared(scratch)
    misspelled = "  client-cert-auht: true\n"
    rules = ("setting-ignored", "clients-no-certificates")
    for mistake in ("  trusted-ca-file:\n  ca-file: tls/ca.pem\n", "  ca-file:\n"):
        reset(machine, HTTPS + CLIENTS + mistake)
        machine.sh(machine.finds("setting-ignored", "correct or remove", flags=FILE)["fix"], "ann")
        has(text(machine), mistake)
        machine.cures("clients-no-certificates", flags=FILE)
    for mistake in ("  ca-file: tls/ca.pem\n", "  trusted-ca-fiel: tls/ca.pem\n", misspelled):
        for order in (rules, rules[::-1]):
            reset(machine, HTTPS + CLIENTS + mistake)
            for fix in [machine.finds(rule, flags=FILE)["fix"] for rule in order]:
                machine.sh(fix, "ann")
            machine.lacks(*rules, "config-refused", flags=FILE)
            same(text(machine).count("trusted-ca-file"), 1, text(machine))
    reset(machine, HTTPS + CLIENTS + CA + misspelled)
    fix = machine.cures("setting-ignored", flags=FILE)["fix"]
    check("need certificates" not in fix, "they need certificates already", fix)


@test("a fix promises certificates only if they follow, and names keys if the server has a file")
def hints(scratch):
    machine = prepared(scratch)
    for value in ("false", "true"):
        reset(machine, HTTPS + CLIENTS + f"  client-cert-auht: {value}\n")
        fix = machine.finds("setting-ignored", "sed -i", flags=FILE)["fix"]
        same("need certificates" in fix, value == "true", fix)
    reset(machine, HTTPS + CLIENTS + CA)
    machine.sh("rm tls/crl.pem", "ann")
    finding = machine.finds("clients-no-crl", "set client-transport-security.crl-file to", flags=FILE)
    check("--" not in finding["fix"] + finding["rule"], finding)


@test("a key is not renamed if the server would then not start, or if only a start can tell")
def unsafe_renaming(scratch):
    machine = prepared(scratch)
    for mistake, why in (
        (HTTPS + CLIENTS + CA + "  crl-fil: tls/ca.pem\n", "not a revocation list"),
        (HTTPS + CLIENTS + "  ca-file: tls/gone.pem\n", "no such file"),
        (HTTPS + CLIENTS + "cipher-suite: [NO_SUCH]\n", "NO_SUCH"),
        ("log-levl: loud\n", "loud"),
        ("election-timeot: 100\n", "election-timeout"),
        ("listen-peer-url: http://192.0.2.1:2380\n", ""),
        ("log-output-s: [/no/such/directory/log]\n", ""),
        ("force-new-clustr: true\n", ""),
        ("ca-file: tls/ca.pem\n", "older name of client-transport-security.trusted-ca-file"),
    ):
        reset(machine, mistake)
        machine.sh(machine.finds("setting-ignored", "correct or remove", why, flags=FILE)["fix"], "ann")
        same(text(machine), QUIET + mistake)


def every_key(scratch, value):
    machine = prepared(scratch)
    flags = set(re.findall(r"(?m)^ +--([a-z0-9-]+)", machine.sh("moat server --help")))
    check(len(flags) > 100, flags)
    keys = [(flag, "") for flag in flags] + [(flag, "  ") for flag in flags if not flag.startswith("peer-")]
    renamed = 0
    for key, indent in sorted(keys):
        for section in (HTTPS + CLIENTS, PEERS) if indent else ("",):
            reset(machine, f"{section}{indent}{key}x: {value}\n")
            fix = machine.findings(FILE).get("setting-ignored", {"fix": ""})["fix"]
            if fix.startswith("sed -i"):
                machine.sh(fix, "ann")
                machine.serve().kill()
                renamed += 1
    check(renamed > 0, "no key was renamed")


for sample in ("true", "false", "1", "1h", "tls/ca.pem", "http://10.0.0.9:1"):
    test(f"the server starts after any misspelled key with the value {sample} has been renamed", "soak")(
        functools.update_wrapper(functools.partial(every_key, value=sample), every_key))


@test("the server starts after all printed fixes have been pasted together")
def together(scratch):
    machine = prepared(scratch)
    for mistakes in (
        CLIENTS + "  ca-file: tls/ca.pem\n  crl-fil: tls/ca.pem\n",
        "heartbeat-intervl: 150\nelection-timeot: 600\n",
        "auto-compaction-mod: revision\nauto-compaction-retention: 0\n",
    ):
        reset(machine, mistakes)
        machine.findings(FILE)
        fixes = [found["fix"] for found in machine.report["findings"] if found["fix"].startswith("sed -i")]
        check(fixes, machine.report)
        for fix in fixes:
            machine.sh(fix, "ann")
        machine.serve().kill()


@test("a fix after which the server would not start is replaced by the reason")
def unsafe_edits(scratch):
    machine = prepared(scratch)
    for case, why in (
        (Case("http-with-files", CLIENTS, "rm tls/server.pem"), "no such file"),
        (Case("http-with-files", CLIENTS, "chmod 644 tls/server.key"), "can read the private key"),
        (Case("clients-no-certificates", HTTPS + CLIENTS, ": >tls/ca.pem"), "empty"),
        (Case("clients-no-crl", HTTPS + CLIENTS + CA, "cp tls/ca.pem tls/crl.pem"), "not a revocation list"),
        (Case("shared-ca", SECURE + PEERS.replace("2380\n", "2380,http://127.0.0.1:2381\n", 1) + CA),
         "needs peer certificates"),
        (Case("clients-plaintext",
              OPEN.replace("0.0.0.0", "10.0.0.1") + "listen-peer-urls: http://127.0.0.1:2379\n"),
         "conflicts"),
    ):
        reset(machine, case.settings, case.prepare)
        machine.serve().kill()
        fix = machine.finds(case.rule, "the server would not start", why, flags=FILE)["fix"]
        check("sed -i" not in fix, fix)


@test("an unused TLS file does not prevent the renaming of a key that has nothing to do with TLS")
def unused_file(scratch):
    machine = prepared(scratch)
    paste(machine, Case("setting-ignored", CLIENTS + "log-levl: info\n", "rm tls/server.pem"))


@test("text from the settings is not run when a fix is pasted, also by a shell without comments")
def quoted_settings(scratch):
    machine = prepared(scratch)
    missing = CLIENTS.replace("tls/server.pem", '"/x/$(touch marker)\\ntouch marker #.pem"')
    odd = "tls/$(touch marker)"
    for case in (
        Case("http-with-files", missing),
        Case("setting-ignored", missing + "  ca-file: tls/ca.pem\n"),
        Case("clients-no-certificates", HTTPS + CLIENTS.replace("tls/", odd + "/") + "...\n",
             f"cp -a fresh '{odd}'"),
        Case("file-nothing", 'pki: "tls/a\'$(touch marker)"\n' + HTTPS,
             MEMBER + " && echo damaged >pki/issued/n1/crl.pem && "
             "cp -a pki/issued/n1 tls/a\\''$(touch marker)'"),
    ):
        reset(machine, case.settings, case.prepare)
        fix = machine.finds(case.rule, "touch marker", flags=FILE)["fix"]
        for line in (fix, ": " + fix.replace("# ", "")):
            machine.lab.run(line, "ann")
            check(not Path("/home/ann/marker").exists(), line)


@test("a file with anchors, or with a line that ends its document, gets instructions in place of sed")
def unsafe_layout(scratch):
    machine = prepared(scratch)
    for rule, layout in (
        ("peers-plaintext",
         "listen-peer-urls: &url http://10.0.0.1:2380\ninitial-advertise-peer-urls: *url\n"),
        ("setting-ignored", "name: &name a\ninitial-cluster-token: *name\nname: b\n"),
        ("force-new-cluster", "force-new-cluster: true\n---\n"),
    ):
        reset(machine, layout)
        fix = machine.finds(rule, flags=FILE)["fix"]
        check("sed -i" not in fix, fix)


@test("an environment file keeps its older and its misspelled variables, and the server starts")
def variables(scratch):
    machine = prepared(scratch)
    path = machine.lab.write("/etc/default/moat", """ETCD_DATA_DIR=/home/ann/data
ETCD_CRL_FILE=/home/ann/tls/ca.pem
ETCD_LOG_LEVL=loud
ETCD_DISCOVERY_INSECURE_SKIP_TLS_VERIFY=true
ETCD_LISTEN_PEER_URLS=https://127.0.0.1:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=https://127.0.0.1:2380
ETCD_PEER_CERT_FILE=/home/ann/tls/server.pem
ETCD_PEER_KEY_FILE=/home/ann/tls/server.key
ETCD_PEER_CA_FILE=/home/ann/tls/ca.pem
ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION=true
""")
    line = f"sh -c 'set -a; . {path}; exec moat server'"
    server = machine.serve(line, "root")
    found = machine.findings(user="root")
    rules = ["compaction-off", "discovery-skip-verify", "peers-skip-verify"]
    same(sorted(name for name in found if "sed -i" in found[name]["fix"]), rules)
    for name in rules:
        machine.sh(found[name]["fix"])
    server.kill()
    has(machine.sh("cat " + path), "ETCD_LOG_LEVL=loud",
        "EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION=false")
    machine.serve(line, "root")
    machine.lacks(*rules, user="root")


@test("the server starts after the fix for etcd's data directory")
def etcds_data(scratch):
    machine = prepared(scratch)
    reset(machine, "")
    etcd = machine.serve("/run/lab/peers/etcd-3.4/etcd --data-dir data")
    etcd.process.terminate()
    etcd.ends()
    machine.cures("data-dir-etcd", flags=FILE)
    machine.serve()


@test("the server starts after the fixes of its SSH key and known_hosts")
def ssh_files(scratch):
    machine = prepared(scratch)
    machine.lab.sshd()
    machine.sh("rm /etc/ssh/ssh_known_hosts")
    reset(machine, "ssh-url: ann@127.0.0.1\nssh-id: key\n", "ssh-keygen -q -t ed25519 -N secret -f key")
    machine.sh(machine.finds("ssh-key-unusable", flags=FILE)["fix"], "ann", "secret\n")
    machine.cures("ssh-host-unknown", flags=FILE)
    machine.lacks("ssh-key-unusable", flags=FILE)
    machine.serve()


@test("the fix for a readable database does not lock the server out of another account's directory")
def foreign_directory(scratch):
    machine = Machine(scratch)
    machine.configure(QUIET)
    machine.serve().kill()
    machine.sh("chmod -R go+rX /home/ann/data && chown root /home/ann/data")
    server = machine.serve()
    machine.sh("chmod -R go+rX /home/ann/data")
    machine.cures("data-dir-exposed", user="root")
    server.kill()
    machine.serve()
