"""`moat pki rotate-ca --recovery-key` replaces both CAs of a cluster."""

import json
import random
import re
import time
from pathlib import Path

from harness import by_tier, check, has, same, test, wait_for
from invited import CA, STATE, Local, tokens_of
from previous_release import LATEST, require
from sshlab import WAIT_S

ROTATE = "moat pki rotate-ca --recovery-key key --yes"
RUNNING = "The server runs until"
OLD = "/run/lab/old/moat"


def formed(scratch, members, *users):
    cluster = Local(scratch).form(members, "--recovery-key key")
    for user in users:
        cluster.enrol(f"--user {user} --write '/{user}/*'", f"--dir {user}")
    return cluster


def status(cluster):
    return json.loads(cluster.sh("moat pki rotate-ca --status -w json"))


def users_in(cluster, group):
    return [client["user"] for client in status(cluster)[group]]


def waits_for(cluster, text):
    wait_for(lambda: text in status(cluster).get("waits_for", ""), WAIT_S, text)


def unconfirmed(cluster, *users):
    wait_for(lambda: users_in(cluster, "unconfirmed") == list(users), WAIT_S, f"only {users} to be left")


def finishes(cluster):
    wait_for(lambda: status(cluster)["phase"] == "none", 2 * WAIT_S, "the end of the rotation")
    new = Path(CA, "servers.pem").read_bytes()
    same(new.count(b"BEGIN"), 2)
    check(Path(CA, "ca/tls-1/cert.pem").read_bytes() not in new, "the old CA is still trusted")
    wait_for(lambda: Path("/home/ann/.config/moat/servers.pem").read_bytes() == new, WAIT_S, "root's CAs")
    cluster.sh("moat ctl endpoint health --cluster && moat pki verify")


def put(user, directory=None):
    return f"MOAT_CLIENT_DIR={directory or user} moat ctl --command-timeout 20s put /{user}/k v"


def refused(cluster, directory):
    has(cluster.fails(f"moat join --renew --dir {directory}"), "missed a rotation", "moat invite --user")


@test("a rotation waits for a stopped member, and fails no request of a client that renews", tier="ci")
def three_members(scratch):
    cluster = formed(scratch, 3, "app")
    cluster.sh("cp -r app stale")
    third = cluster.programs[2]
    cluster.stop(third)
    command = cluster.start(f"{ROTATE} --grace 0s")
    waits_for(cluster, "does not answer at")
    command.kill()
    has(cluster.lab.run("moat doctor", "ann")[1], "ca-rotation-blocked", "does not answer at")
    same(status(cluster)["signs"], "tls-1")
    cluster.start(third.line).logs(RUNNING)
    load = cluster.start(f"sh -c 'until [ -e stop ]; do {put('app')} || exit 1; sleep 0.1; done'")
    watch = cluster.start("moat ctl watch /app/last", MOAT_CLIENT_DIR="app")
    unconfirmed(cluster, "app")
    has(status(cluster)["unconfirmed"][0]["from"], "ann@")
    has(cluster.sh("moat join --renew --dir app"), "renewed the certificate")
    has(cluster.sh(ROTATE), "rotation")
    finishes(cluster)
    cluster.sh("touch stop && moat ctl put /app/last seen")
    same(load.ends(), 0, load.log())
    watch.logs("seen")
    cluster.sh(f"for d in {STATE}/*/client; do MOAT_CLIENT_DIR=$d moat ctl get a || exit 1; done")
    cluster.sh("cp app/servers.pem stale")
    refused(cluster, "stale")
    same(json.loads(cluster.sh(f"{ROTATE} -w json"))["changed"], False)
    has(cluster.sh(ROTATE), "--again")


@test("only --force finishes a rotation without a client of 0.3.0 or a certificate issued by hand", tier="ci")
def forced(scratch):
    old = Path(require(LATEST)).read_bytes()
    cluster = formed(scratch, 1, "lost")
    cluster.lab.sh(f"install -D /dev/null {OLD}")
    Path(OLD).write_bytes(old)
    cluster.sh(f"{OLD} join --dir old {cluster.invite('--user old --write /old/k')}")
    cluster.sh("moat pki issue manual --profile client")
    cluster.invite("--user unused --read /a")
    cluster.sh("moat access export >access.yaml")
    has(cluster.sh(ROTATE), "grace period lasts until", "manual")
    has(cluster.fails("moat pki rotate-ca --members"), "automatic rotation is running")
    has(cluster.sh("moat ctl role get moat-user-old"), "/_moat/renewed/")
    check("renewed" not in cluster.sh("moat access export && moat access apply access.yaml"), "in the plan")
    has(cluster.sh("moat ctl role get moat-user-old"), "/_moat/renewed/")
    cluster.enrol("--user late --write /late/k", "--dir late")
    cluster.sh(f"{OLD} join --renew --dir old && moat pki revoke lost")
    command = cluster.start("moat pki rotate-ca --grace 0s")
    waits_for(cluster, "--force")
    unconfirmed(cluster, "old")
    same(users_in(cluster, "issued_by_hand"), ["manual"])
    command.kill()
    cluster.sh(put("old"))
    cluster.sh("moat pki rotate-ca --force")
    finishes(cluster)
    cluster.programs[0].logs("from a CA that is being replaced")
    left = cluster.sh("moat ctl role get moat-user-old && moat ctl get --prefix /_moat/renewed/")
    check("renewed" not in left, left)
    cluster.sh(put("late"))
    refused(cluster, "lost")
    refused(cluster, "old")
    cluster.enrol("--user old", "--dir old")
    cluster.sh(put("old"))


@test("a rotation renews a machine that a copy of the CA has enrolled only with --keep")
def adopted(scratch):
    cluster = formed(scratch, 1)
    cluster.sh(f"cp -r {CA} copy")
    for user in ("friend", "thief"):  # as the copy's attendant would publish them
        cluster.sh(f"moat pki issue {user} --profile client --dir copy && "
                   f"moat ctl user add {user} --no-password && "
                   f"moat ctl user grant-role {user} root && cp -r .config/moat {user} && "
                   f"cp copy/issued/{user}/cert.pem copy/issued/{user}/key.pem {user} && "
                   f"sed -i s/root/{user}/ {user}/client.yaml")
    cluster.sh("moat ctl put /_moat/cert/friend <friend/cert.pem")
    cluster.sh(ROTATE)
    cluster.sh("moat ctl put /_moat/cert/thief <thief/cert.pem")
    wait_for(lambda: users_in(cluster, "not_renewed") == ["friend", "thief"], WAIT_S, "the adoption")
    cluster.sh(f"{ROTATE} --keep {status(cluster)['not_renewed'][0]['id']} && moat join --renew --dir friend")
    cluster.sh(f"{ROTATE} --grace 0s")
    finishes(cluster)
    cluster.sh(f"{put('friend')} && cp {CA}/servers.pem thief")
    refused(cluster, "thief")


@test("a wrong key or clock begins no rotation, and forged or replayed values do not advance one", tier="ci")
def bad_input(scratch):
    cluster = formed(scratch, 1, "app")
    cluster.lab.needs("faketime")
    cluster.sh("echo mistyped >wrong && moat ctl get --print-value-only /_moat/cert/app >before")
    for line, text in ((ROTATE.replace("key key", "key wrong"), "wrong"),
                       (ROTATE.replace(" --yes", ""), "--yes"),
                       (f"{ROTATE} --keep 01234567", "there is no machine"),
                       ("moat pki rotate-ca --force", "--recovery-key"),
                       (f"faketime -m --exclude-monotonic -f +1h {ROTATE}", "clock")):
        has(cluster.fails(line), text)
    check(not Path(CA, "ca/tls-2").exists(), "a CA was created")
    cluster.sh(ROTATE)
    unconfirmed(cluster, "app")
    key = "/_moat/renewed/" + status(cluster)["unconfirmed"][0]["id"]
    signature = cluster.sh("moat ctl get --prefix --print-value-only /_moat/renewed/").split()[0]
    cluster.sh(f"(printf '%s ' {signature}; cat {CA}/issued/app/cert.pem) | moat ctl put {key}")
    same(json.loads(cluster.sh(f"{ROTATE} -w json"))["unconfirmed"][0]["user"], "app")
    cluster.sh("moat join --renew --dir app && cp -r app renewed")
    cluster.sh(f"mv {CA} away && moat ctl put /_moat/cert/app <before")  # no attendant corrects the key
    has(cluster.fails("moat join --renew --dir app"), "ignored the trust bundle", "outdated")
    cluster.sh(f"diff -r app renewed && mv away {CA}")
    unconfirmed(cluster)
    check(key not in cluster.sh("moat ctl role get moat-user-app"), "the key is still lent")


@test("a rotation whose command is killed again and again finishes with one new CA for each role", tier="ci")
def killed(scratch):
    cluster = formed(scratch, 1)
    draw = random.Random(1)
    for turn in range(by_tier(12, 12, 60)):
        command = cluster.start(f"{ROTATE} --grace 0s")
        time.sleep(draw.uniform(0, 0.03 * (1 + turn % 12)))
        command.kill()
    cluster.sh(f"{ROTATE} --grace 0s")
    finishes(cluster)
    same(cluster.sh(f"ls {CA}/ca").split(), ["members-1", "members-2", "tls-1", "tls-2"])


@test("a rotation continues after the CA is recovered, and --again begins another", tier="soak")
def recovered(scratch):
    cluster = formed(scratch, 1, "app")
    cluster.sh(ROTATE)
    cluster.sh(f"mv {CA} lost && moat pki recover --recovery-key key --yes --force")
    same(status(cluster)["phase"], "clients")
    for again in ("", "--again"):
        cluster.sh(f"{ROTATE} {again} && moat join --renew --dir app && {ROTATE} --grace 0s")
        finishes(cluster)
        cluster.sh(put("app"))
    same(status(cluster)["signs"], "tls-3")
    cluster.sh(f"mv {CA} stolen && moat pki recover --recovery-key key --yes --force && {ROTATE}")
    same(status(cluster)["signs"], "tls-4")


@test("a CA with a passphrase is rotated, and the new keys have the passphrase", tier="soak")
def passphrase(scratch):
    cluster = Local(scratch)
    cluster.sh("echo secret >phrase")
    cluster.form(1, "--recovery-key key --passphrase-file phrase")
    cluster.sh(f"{ROTATE} --grace 0s --passphrase-file phrase")
    finishes(cluster)
    has(Path(CA, "ca/tls-2/key.pem").read_text("ascii"), "ENCRYPTED")


@test("a member of 0.3.0 blocks a rotation until it is upgraded", tier="soak")
def not_upgraded(scratch):
    old = Path(require(LATEST)).read_bytes()
    cluster = Local(scratch)
    cluster.lab.sh(f"install -D /dev/null {OLD}")
    Path(OLD).write_bytes(old)
    init = cluster.start(f"{OLD} init --members 3")
    members = [init, *(cluster.start(f"{OLD} join {token}") for token in tokens_of(init, 2))]
    for member in members:
        member.logs(RUNNING)
    cluster.sh(f"{OLD} join --dir app {cluster.invite('--user app --write /app/k')}")
    for member in members:
        if member is members[2]:
            cluster.sh("moat pki seal --recovery-key key --yes")
            has(cluster.sh(f"{ROTATE} --grace 0s"), "does not trust the new CAs yet: upgrade it")
        cluster.stop(member)
        cluster.start(member.line.replace(OLD, "moat")).logs(RUNNING)
    unconfirmed(cluster, "app")
    cluster.sh("moat join --renew --dir app")
    finishes(cluster)
    cluster.sh(put("app"))


@test("the gRPC proxy, the status page and the backup writer keep working after a rotation", tier="soak")
def long_running(scratch):
    cluster = formed(scratch, 1)
    cluster.sh(f"moat pki issue proxy --profile proxy --host localhost && ln -s {CA}/issued/proxy . && "
               "moat ctl user add pat:secret && moat ctl user grant-role pat root")
    cluster.start("moat grpc-proxy start --endpoints https://127.0.0.1:2379 --cacert proxy/servers.pem "
                  "--cert proxy/cert.pem --key proxy/key.pem --listen-addr 127.0.0.1:23790")
    web = cluster.start("moat ctl web").logs("http://")
    cluster.sh("moat backup init saved --every 1s")
    cluster.start("moat backup run")
    url = re.findall(r"http://\S+", web.log())[0]
    for value in ("before", "after"):
        cluster.sh(f"moat ctl put /{value} 1")
        for line in (f"moat ctl --endpoints http://127.0.0.1:23790 --user pat:secret get /{value}",
                     f"moat ctl put /{value} 1 && moat backup log --key restore.key"):
            wait_for(lambda line=line, value=value: value in cluster.lab.run(line, "ann")[1], WAIT_S, line)
        if value == "before":
            cluster.sh(f"{ROTATE} && moat pki renew proxy")
            unconfirmed(cluster)
            cluster.sh(f"{ROTATE} --grace 0s --force")
            finishes(cluster)
            time.sleep(4)  # connections of the old CA may last for 3 s
    cluster.enrol("--user newest --read /a", "--dir newest")
    wait_for(lambda: "newest" in cluster.sh(f"curl -sL -b '' '{url}'"), 3 * WAIT_S, "the user on the page")
