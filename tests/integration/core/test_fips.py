"""In OpenSSL's FIPS mode, each feature works or is refused: docs/reference/operations.md, "FIPS mode"."""

import hashlib
import json
import re
import ssl
from collections.abc import Callable
from pathlib import Path

import fips_mode
from harness import Scratch, check, has, same, test
from invited import CA, Local
from sshlab import Lab

Body = Callable[[Local, str], None]
FILES = "find . -type f -o -type d | sort"
LACKS = "which OpenSSL does not provide in FIPS mode"
SSH = "-o BatchMode=yes -o StrictHostKeyChecking=no"
RUNNING = "The server runs until"


def refuses(lab: Lab, conf: str, line: str, *parts: str) -> None:
    """The command fails with these texts, and creates nothing in the home directory."""
    lab.sh("mkdir -p empty", "ann")
    before = lab.sh(f"cd empty && {FILES}", "ann")
    status, out, err = lab.run(f"cd empty && HOME=$PWD && {line}", "ann", OPENSSL_CONF=conf)
    check(status > 0 and "assertion" not in err, line, status, out, err)
    has(err, *parts)
    same(lab.sh(f"cd empty && {FILES}", "ann"), before, line)


def with_real_provider(body: Body, module: str) -> Callable[[Scratch], None]:
    def run(scratch: Scratch) -> None:
        contents = Path(module).read_bytes()
        cluster = Local(scratch)
        body(cluster, fips_mode.real(cluster.lab, contents))
    return run


def in_fips_mode(sentence: str) -> Callable[[Body], Body]:
    """Register a test with the imitation, and another with the real provider if it is there."""
    def register(body: Body) -> Body:
        def imitated(scratch: Scratch) -> None:
            cluster = Local(scratch)
            body(cluster, fips_mode.imitation(cluster.lab))
        test(sentence)(imitated)
        if module := fips_mode.real_module():
            # The minimal system lacks the provider, so CI must run this file again on its own machine.
            test(f"real provider: {sentence}", tier="ci", scales=True)(with_real_provider(body, module))
        return body
    return register


@in_fips_mode("in FIPS mode, features that need a missing algorithm are refused before any change")
def refusals(cluster: Local, conf: str) -> None:
    lab = cluster.lab
    cluster.sh("echo secret-words >words && moat pki init && moat pki issue bob --profile client")
    age = f"needs X25519, ChaCha20-Poly1305, {LACKS}"
    refuses(lab, conf, "moat init --members 1", age, "moat pki init")
    refuses(lab, conf, "moat init --restore ../backup", age)
    for command in ("init", "init --plaintext", "run", "status", "log", "prune", "drill"):
        refuses(lab, conf, f"moat backup {command} backup", age, "moat ctl snapshot save")
    for line in ("moat pki init --passphrase-file ../words", "moat etcd-ca init --passphrase secret-words"):
        refuses(lab, conf, line, f"needs scrypt, {LACKS}")
    refuses(lab, conf, "moat pki export bob --dir ../pki --format pkcs12 --out p --passphrase-file ../words",
            "PKCS12KDF", "PEM")
    refuses(lab, conf, "moat tunnel -o KexAlgorithms=curve25519-sha256 -N server",
            "moat supports: ecdh-sha2-nistp256")


def serve_by_hand(cluster: Local, conf: str) -> None:
    """Do what the refusal of `moat init` advises, with authentication and a snapshot."""
    cluster.sh("moat pki init && moat pki issue root --profile client && "
               "moat pki issue one --profile member --host 127.0.0.1", OPENSSL_CONF=conf)
    url = "https://127.0.0.1:2379"
    cluster.start(f"moat server --name one --pki pki/issued/one --data-dir data --listen-client-urls {url} "
                  f"--advertise-client-urls {url}", OPENSSL_CONF=conf).logs("ready to serve")
    ctl = (f"moat ctl --endpoints {url} --cacert pki/issued/root/servers.pem "
           "--cert pki/issued/root/cert.pem --key pki/issued/root/key.pem")
    for words in ("user add root:words", "user grant-role root root", "auth enable",
                  "--user root:words put a 1", "snapshot save copy.db"):
        cluster.sh(f"{ctl} {words}", OPENSSL_CONF=conf)


def tunnel_through_hub(cluster: Local, conf: str) -> None:
    """moat's client and OpenSSH's, which prefer X25519 and ChaCha20, reach a service through the hub."""
    lab = cluster.lab
    lab.authorize("ann", lab.key("ann", "id_ecdsa", "ecdsa"), 'permitopen="127.0.0.1:8000"')
    lab.sh("ssh-keygen -q -t ecdsa -N '' -f /etc/ssh/ecdsa_key && rm /etc/ssh/ssh_known_hosts")
    lab.start(f"moat hub -D -e -f {lab.config(['HostKey /etc/ssh/ecdsa_key'])}",
              OPENSSL_CONF=conf).logs("Server listening")
    lab.service(8000, b"hello\n")
    for client in (f"OPENSSL_CONF={conf} moat tunnel", "ssh"):
        has(cluster.sh(f"{client} {SSH} -W 127.0.0.1:8000 server </dev/null"), "hello")


@in_fips_mode("in FIPS mode, a server with certificates from `moat pki`, the hub and tunnels work")
def working(cluster: Local, conf: str) -> None:
    serve_by_hand(cluster, conf)
    tunnel_through_hub(cluster, conf)


@in_fips_mode("a cluster from `moat init` keeps working in FIPS mode, and accepts members and clients")
def switched_on(cluster: Local, conf: str) -> None:
    cluster.stop(cluster.init(1).logs(RUNNING))
    cluster.start("moat init", OPENSSL_CONF=conf).logs(RUNNING)
    member, client = (cluster.sh(f"moat invite --no-wait {kind} | grep -o 'moat1[^ ]*'", OPENSSL_CONF=conf)
                      for kind in ("--member", "--user app --root"))
    cluster.start(f"moat join --dir second {member}", OPENSSL_CONF=conf).logs(RUNNING)
    cluster.sh(f"moat join --dir app {client}", OPENSSL_CONF=conf)
    cluster.sh("moat join --renew && moat ctl put a 1", OPENSSL_CONF=conf, MOAT_CLIENT_DIR="/home/ann/app")
    for line, part in (("pki revoke app", "the change is published"),
                       ("pki seal --recovery-key key", "recovery key"),
                       ("pki rotate-ca --recovery-key key", "recovery key"),
                       ("pki recover --new-ca --yes --dir second", "recovery key")):
        has(cluster.fails(f"moat {line}", OPENSSL_CONF=conf), part, LACKS)
    has(cluster.lab.run("moat doctor -v", "ann", OPENSSL_CONF=conf)[1], "Endpoints: ")


@test("without Ed25519, as on RHEL 9 in FIPS mode, tokens are refused, and the advice names ECDSA")
def without_ed25519(scratch: Scratch) -> None:
    cluster = Local(scratch)
    lab = cluster.lab
    conf = fips_mode.imitation(lab, (*fips_mode.NOT_APPROVED, "ED25519"))
    init = cluster.init(2)
    lacks = f"needs Ed25519, {LACKS}"
    refuses(lab, conf, f"moat join {cluster.tokens[0]}", lacks)
    has(cluster.fails("moat invite --member --no-wait", OPENSSL_CONF=conf), lacks)
    has(cluster.sh(f"moat pki verify --dir {CA} && moat ctl put a 1", OPENSSL_CONF=conf), "nothing is wrong")
    cluster.stop(init)
    refuses(lab, conf, "moat hub invite web --listen 8001", lacks, "authorized_keys")
    refuses(lab, conf, "moat hub keygen keys/host", lacks, "-t ecdsa")
    refuses(lab, conf, "moat pki init --key ed25519", lacks, "ECDSA")
    serve_by_hand(cluster, conf)
    has(cluster.fails("moat pki ssh init", OPENSSL_CONF=conf), lacks)
    tunnel_through_hub(cluster, conf)
    has(lab.run(f"moat tunnel {SSH} -W 127.0.0.1:8000 server", OPENSSL_CONF=conf)[2], "ssh-keygen -t ecdsa")


@test("without Ed25519, the commands that `moat hub keygen` prints create keys for the hub and a tunnel")
def keys_of_services(scratch: Scratch) -> None:
    lab = Lab(scratch, "ann")
    conf = fips_mode.imitation(lab, (*fips_mode.NOT_APPROVED, "ED25519"))
    service = "sshd"  # a system account, like moat-tunnel
    lab.sh(f"rm -r /home/{service}/.ssh /etc/ssh/ssh_known_hosts")
    for user, path in (("root", "/etc/new hub/key"), (service, f"/home/{service}/.ssh/id_ed25519")):
        keygen = f"moat hub keygen '{path}'"
        status, _, err = lab.run(keygen, user, OPENSSL_CONF=conf)
        same(status, 1, err)
        lab.sh(err.rpartition(": ")[2])
        public = lab.sh(keygen, user, OPENSSL_CONF=conf)
    lab.authorize("ann", public.strip(), 'permitopen="127.0.0.1:8000"')
    config = lab.write("/etc/ssh/sshd_config", 'HostKey "/etc/new hub/key"\n')
    lab.start(f"moat hub -D -e -f {config}", OPENSSL_CONF=conf).logs("Server listening")
    lab.service(8000, b"hello\n")
    has(lab.sh(f"moat tunnel {SSH} -W 127.0.0.1:8000 ann@server", service, OPENSSL_CONF=conf), "hello")


def damage_last_key(record: Path) -> None:
    """Change the P-256 key of the last certificate in a CA's record file, and keep the hashes valid."""
    text = record.read_text("ascii")
    pem = re.findall("-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", text)[-1]
    der = bytearray(ssl.PEM_cert_to_DER_cert(json.loads(f'"{pem}"')))
    der[der.index(b"\x03\x42\x00\x04") + 4] ^= 1
    damaged = json.dumps(ssl.DER_cert_to_PEM_cert(der).strip())[1:-1]
    digest, lines = "", []
    for line in text.replace(pem, damaged).splitlines():
        entry = line.partition(" ")[2]
        digest = hashlib.sha256((digest + entry).encode()).hexdigest()
        lines.append(f"{digest} {entry}\n")
    record.write_text("".join(lines), "ascii")


@test("without Ed25519, `moat pki verify` counts the certificates that it skips, and finds a damaged key")
def skipped_certificates(scratch: Scratch) -> None:
    lab = Lab(scratch, "ann")
    conf = fips_mode.imitation(lab, (*fips_mode.NOT_APPROVED, "ED25519"))
    lab.sh("moat pki init && sed -i.old 's/^key: ecdsa-256/key: ed25519/' pki/policy.yaml && "
           "moat pki issue ed --profile client && mv pki/policy.yaml.old pki/policy.yaml && "
           "moat pki issue bob --profile client && rm -r pki/issued/*", "ann")
    check("skipped" not in lab.sh("moat pki verify", "ann"))
    has(lab.sh("moat pki verify", "ann", OPENSSL_CONF=conf), "does not provide Ed25519: 1\n")
    damage_last_key(Path("/home/ann/pki/record"))
    status, out, err = lab.run("moat pki verify -w json", "ann", OPENSSL_CONF=conf)
    same((status, json.loads(out)["skipped"]), (1, 1), err)
    has(out, " of bob: ")


@test("FIPS mode without a FIPS provider is reported")
def no_provider(scratch: Scratch) -> None:
    lab = Lab(scratch, "ann")
    conf = fips_mode.without_provider(lab)
    for command in ("server", "init", "pki init"):
        refuses(lab, conf, f"moat {command}", "its FIPS provider is not active", "openssl list -providers")
    lab.sh("moat pki init", "ann")
    refuses(lab, conf, "moat ctl --endpoints https://127.0.0.1:2379 --cacert ../pki/ca.pem get a",
            "check openssl.cnf")


def unusable_keys(cluster: Local, conf: str) -> None:
    """The imitation accepts these keys."""
    cluster.sh("printf short >secret && echo secret-words >words && moat pki init --passphrase-file words")
    has(cluster.fails("moat pki issue eve --profile client --passphrase-file words", OPENSSL_CONF=conf),
        f"needs scrypt, {LACKS}", "openssl pkcs8 -topk8")
    cluster.sh("cd pki/ca && for key in */key.pem; do openssl pkcs8 -topk8 -in $key -out new "
               "-passin file:$HOME/words -passout pass:secret-words && mv new $key; done")
    cluster.sh("moat pki issue eve --profile client --passphrase-file words", OPENSSL_CONF=conf)
    profile = {"expiry": "1h", "usages": ["signing"], "auth_remote": {"remote": "ca", "auth_key": "k"}}
    config = {"signing": {"default": profile}, "remotes": {"ca": "127.0.0.1:8888"},
              "auth_keys": {"k": {"type": "standard", "key": "0123"}}}
    cluster.lab.write("config.json", json.dumps(config), "ann")
    cluster.lab.write("csr.json", '{"CN": "a"}', "ann")
    for line in ("server --auth-token jwt,sign-method=HS256,priv-key=secret",
                 "cfssl gencert -config config.json csr.json"):
        has(cluster.fails(f"moat {line}", OPENSSL_CONF=conf), "too short for HMAC in FIPS mode", "14 bytes")


if found := fips_mode.real_module():
    test("real provider: scrypt and short HMAC keys are refused", tier="ci", scales=True)(
        with_real_provider(unusable_keys, found))
