"""moat doctor on what `moat init` and `moat pki` have built, with the settings that it finds itself."""

from diagnosis import USUAL, after_condition
from harness import has, same, test, wait_for
from howto import Shell
from init_site import RUNNING, finds
from invited import CA, STATE, Local
from sshlab import WAIT_S, Lab

PATIENT = "moat doctor --command-timeout 30s"
READY = "ready to serve client requests"


def report_after_a_join(cluster, line=PATIENT):
    """The first report after the revocation list of a join has reached every member. It has no finding."""
    (status, out, err), = wait_for(
        lambda: [run for run in [cluster.lab.run(line, "ann")] if "(crl-" not in run[1]],
        WAIT_S, "the members to use the same revocation list")
    same(status, 0, out + err)
    return out


@test("nothing is reported while init waits, right after it, for a limited user, or with a standby",
      tier="ci")
def healthy(scratch):
    cluster = Local(scratch)
    init = cluster.init()
    has(cluster.sh(PATIENT), "No problems found.")
    first = cluster.start(f"moat join {cluster.tokens[0]}")
    wait_for(lambda: list(cluster.roles().values()).count("learner") == 1 and "" not in cluster.roles(),
             WAIT_S, "the first learner")
    has(report_after_a_join(cluster), "No problems found.")
    second = cluster.start(f"moat join {cluster.tokens[1]}")
    for program in (second, first, init):
        program.logs(RUNNING)
    has(report_after_a_join(cluster, PATIENT + " --verbose"), "the client directory /home/ann/.config/moat",
        "hashes of 3 members", "authentication (on)")
    shell = Shell(cluster.lab, "ann", ETCDCTL_COMMAND_TIMEOUT="30s")
    shell.follow("docs/howto/troubleshooting.md", "Start with moat doctor")
    same(cluster.sh("moat doctor tls"), "nothing is wrong\n")

    cluster.enrol("--user app --write '/app/*'", "--dir app")
    has(report_after_a_join(cluster, f"MOAT_CLIENT_DIR=app {PATIENT}"), "Not checked", "the role root")
    cluster.start(f"moat join --dir standby --client-port 4379 --peer-port 4380 --name spare "
                  f"{cluster.invite('--member --standby')}").logs(RUNNING)
    report_after_a_join(cluster)
    for directory in ("app", ".config/moat"):
        report_after_a_join(cluster, f"MOAT_CLIENT_DIR={directory} {PATIENT}")
    has(cluster.sh(f"MOAT_CLIENT_DIR=none {PATIENT}"), "could not be examined",
        "requires a client certificate")

    cluster.stop(first)
    fix = finds(cluster.lab, "moat doctor", "server-stopped")["fix"]
    has(fix, "moat join --dir ")
    again = cluster.start(fix).logs(RUNNING)
    finds(cluster.lab, "moat doctor")

    cluster.stop(again, second)
    effects = {"server-stopped", "learner-no-leader"}  # the standby notices after an election timeout
    cluster.start(finds(cluster.lab, "moat doctor", "no-quorum", ignored=effects)["fix"])
    finds(cluster.lab, "moat doctor")


@test("a cluster whose tokens have expired is incomplete, until another member is invited")
def incomplete(scratch):
    cluster = Local(scratch)
    cluster.init(3, "--valid 2s")
    has(finds(cluster.lab, "moat doctor", "cluster-incomplete")["cause"], "1 of the 3")
    cluster.invite("--member")
    finds(cluster.lab, "moat doctor")


@test("a member that was replaced is told so, and joins again with the suggested token", tier="ci")
def removed(scratch):
    cluster = Local(scratch)
    init = cluster.init()
    cluster.start(f"moat join {cluster.tokens[0]}")
    own = "env MOAT_CLIENT_DIR=own moat"
    options = "--name gone --client-port 4379 --peer-port 4380"
    member = cluster.start(f"{own} join {options} {cluster.tokens[1]}")
    for program in (init, member):
        program.logs(RUNNING)
    cluster.stop(member)
    cluster.invite("--member --replace gone")
    fix = finds(cluster.lab, f"{own} doctor", "member-removed")["fix"]
    cluster.sh("MOAT_CLIENT_DIR=own " + fix.split("#")[0] + "--yes")
    token = cluster.invite("--member")
    cluster.start(f"{own} join {options} {token}").logs(RUNNING)
    finds(cluster.lab, f"{own} doctor")


@test("a certificate without a user and a revoked one are found from both sides", tier="ci")
def users(scratch):
    cluster = Local(scratch).form(1)
    lab = cluster.lab
    cluster.sh(PATIENT)
    cluster.sh("sed -i 's|:2379|:9|' .config/moat/client.yaml")
    finds(lab, "moat doctor", "endpoint-unreachable")
    cluster.sh("sed -i '/:9/{p;s|:9|:2379|}' .config/moat/client.yaml")
    has(cluster.sh(PATIENT), "https://127.0.0.1:9: no member has this URL any more")
    cluster.sh("moat join --renew && ! grep :9 .config/moat/client.yaml")
    cluster.enrol("--user app --write '/app/*'", "--dir app")
    cluster.sh("moat ctl user delete app")
    has(finds(lab, "MOAT_CLIENT_DIR=app moat doctor", "cert-no-user")["fix"], "moat invite --user app")
    finding = finds(lab, "moat doctor", "cert-no-user")
    same(finding["where"], CA)
    cluster.sh(finding["fix"])
    finds(lab, "moat doctor")
    cluster.sh("moat pki revoke app")
    finds(lab, "moat doctor")
    finding = finds(lab, "MOAT_CLIENT_DIR=app moat doctor", "link-refused")
    has(finding["cause"] + finding["fix"], "revoked", "moat invite --user app")
    has(cluster.sh(f"{PATIENT} --verbose --config-file {STATE}/*/moat.yaml"), "the server's settings in")


def pki_member(lab, number, count, options=""):
    """Start one of `count` members with a directory from `moat pki issue`."""
    peers = ",".join(f"m{n}=https://127.0.0.1:{n}380" for n in range(2, 2 + count))
    client, own = f"https://127.0.0.1:{number}379", f"https://127.0.0.1:{number}380"
    return lab.start(f"moat server --name m{number} --pki m{number} --initial-cluster {peers} {options} "
                     f"--listen-client-urls {client} --advertise-client-urls {client} "
                     f"--listen-peer-urls {own} --initial-advertise-peer-urls {own}", "ann")


def pki_lab(scratch, count):
    lab = Lab(scratch, "ann")
    lab.sh("moat pki init && for user in root app; do moat pki issue $user --profile client; done", "ann")
    for number in range(2, 2 + count):
        lab.sh(f"moat pki issue m{number} --profile member --host 127.0.0.1 && cp -r pki/issued/m{number} .",
               "ann")
    return lab


ROOT = ("--endpoints https://127.0.0.1:2379 --cacert pki/servers.pem "
        "--cert pki/issued/root/cert.pem --key pki/issued/root/key.pem")
BY_HAND = USUAL | {"ca-key-readable", "ca-unattended"}


@test("a revocation that has reached no member, or only one, is found, and the fix publishes it", tier="ci")
def revocation_lists(scratch):
    lab = pki_lab(scratch, 3)
    for member in [pki_member(lab, number, 3) for number in (2, 3, 4)]:
        member.logs(READY)
    doctor = f"moat doctor {ROOT}"
    finds(lab, doctor, ignored=BY_HAND)
    lab.sh("moat pki revoke app", "ann")
    finds(lab, doctor, "crl-not-published", ignored=BY_HAND)
    lab.sh("cp pki/crl.pem m2/", "ann")
    lab.sh(f"moat ctl {ROOT} endpoint status", "ann")
    lab.sh(finds(lab, doctor, "crl-differs", ignored=BY_HAND)["fix"], "ann")
    finds(lab, doctor, ignored=BY_HAND)


@test("root without a password is told why the server ignores its certificate")
def locked_out(scratch):
    lab = pki_lab(scratch, 1)
    pki_member(lab, 2, 1, "--client-cert-auth=false").logs(READY)
    lab.sh(f"moat ctl {ROOT} user add root --no-password && moat ctl {ROOT} auth enable", "ann")
    finds(lab, f"moat doctor {ROOT}", "pki-cert-auth-off", ignored=BY_HAND)
    hidden = "unshare --user --map-current-user --pid --fork --mount-proc"
    finding = finds(lab, f"{hidden} moat doctor {ROOT}", "cert-ignored", ignored=BY_HAND)
    has(finding["fix"], "--client-cert-auth")


@test("doctor tls accepts a member's issuer for its own hosts, and reads the ETCDCTL_ variables")
def tls_command(scratch):
    lab = pki_lab(scratch, 1)
    issuer = "moat doctor tls --server --cert m2/cert.pem --key m2/key.pem --cacert m2/members.pem"
    finds(lab, issuer)
    finds(lab, issuer + " --endpoint https://127.0.0.1:2379")
    finds(lab, issuer + " --endpoint https://elsewhere:2379", "name-other")
    pki_member(lab, 2, 1).logs(READY)
    variables = "ETCDCTL_ENDPOINTS=https://127.0.0.1:2379,https://127.0.0.1:9 ETCDCTL_CACERT=pki/servers.pem"
    finds(lab, f"{variables} moat doctor tls", "link-wants-certificate", "link-unreachable")
    variables += " ETCDCTL_CERT=pki/issued/root/cert.pem ETCDCTL_KEY=pki/issued/root/key.pem"
    finds(lab, f"{variables} moat doctor tls --endpoint https://127.0.0.1:2379")


@test("doctor reaches a cluster through SSH, and reports a failed SSH login")
def over_ssh(scratch):
    lab = Lab(scratch, "ann", "etcd")
    lab.authorize("etcd", lab.key("ann"), 'permitopen="localhost:2379"')
    lab.sshd("")
    lab.start("moat server --auto-compaction-retention 1h", "etcd").logs(READY)
    doctor = "moat doctor --endpoints http://localhost:2379 --ssh-url "
    finding = finds(lab, doctor + "etcd@server", "auth-off")
    lab.sh(after_condition(finding, "every other client")["fix"], "ann")
    finds(lab, doctor + "etcd@server")
    has(finds(lab, doctor + "root@server", "connection-failed")["cause"], "Permission denied")
