"""`moat pki rotate-ca --recovery-key` replaces both CAs of a cluster."""

import base64
import concurrent.futures
import http.client
import json
import random
import re
import signal
import threading
import time
from pathlib import Path

from harness import by_tier, check, has, same, test, wait_for
from init_site import finds
from invited import CA, STATE, Local, tokens_of
from named_members import Named, context
from previous_release import LATEST, RELEASE_0_4, require
from routes import both_routes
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


@both_routes("a rotation waits for a stopped member, and fails no request of a client that renews",
             tier="ci", ssh_tier="ci", nat="star")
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
    if cluster.spread:  # a command that meets a slow member renews the directory by itself
        renew = "moat join --renew --dir app && ! cmp app/cert.pem stale/cert.pem"
        wait_for(lambda: cluster.lab.run(renew, "ann")[0] == 0, WAIT_S, "the new certificate")
    else:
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


def watching(cluster, directory):
    """A watch that is connected with the files in this directory."""
    watch = cluster.start("moat ctl watch --rev 1 /app/k", MOAT_CLIENT_DIR=directory)
    cluster.sh("moat ctl put /app/k first")
    return watch.logs("first")


@both_routes(
    "a program that is connected with an old certificate delays a rotation, and --status gives its address",
             tier="ci")
def connected(scratch):
    cluster = formed(scratch, 1, "app")
    cluster.sh("cp -r app copy")
    stale, following = watching(cluster, "copy"), watching(cluster, "app")
    cluster.start("moat ctl web").logs("http://")
    cluster.sh(f"{ROTATE} && moat join --renew --dir app")
    command = cluster.start(f"{ROTATE} --grace 0s")
    wait_for(lambda: status(cluster)["phase"] == "none" or "restart it with the renewed files" in
             cluster.sh("moat pki rotate-ca --status"), WAIT_S, "the confirmation")
    same(status(cluster)["phase"], "clients")
    waits_for(cluster, "still connected with an old certificate")
    unconfirmed(cluster, "app")
    same(status(cluster)["unconfirmed"][0]["connected_from"], ["127.0.0.1"])
    has(cluster.sh("moat pki rotate-ca --status"), "a program at 127.0.0.1", "snapshot")
    command.kill()
    cluster.sh("moat ctl put /app/k second")
    stale.logs("second").kill()
    finishes(cluster)
    cluster.sh("moat ctl put /app/k third")
    following.logs("third")


@both_routes(
    "--force cuts off a program with an old certificate, and doctor says what ctl says about its files",
             tier="ci")
def cut_off(scratch):
    cluster = formed(scratch, 1, "app")
    cluster.sh("cp -r app copy")
    watching(cluster, "copy")
    cluster.sh(f"{ROTATE} && moat join --renew --dir app")
    said = cluster.sh(f"{ROTATE} --grace 0s --force")
    finding = finds(cluster.lab, "MOAT_CLIENT_DIR=copy moat doctor", "client-locked-out")
    has(cluster.fails("MOAT_CLIENT_DIR=copy moat ctl --command-timeout 1s get /app/k"), finding["cause"])
    has(finding["fix"], "moat invite --user app")
    has(said, "has finished", "Save a new snapshot")
    check("locked out" not in said, said)
    cluster.sh(put("app"))


@test("a member of 0.4.0, which cannot list its connections, delays a rotation until --force", tier="ci")
def cannot_list(scratch):
    cluster = formed(scratch, 1)
    cluster.lab.sh(f"install -D /dev/null {OLD}")
    Path(OLD).write_bytes(Path(require(RELEASE_0_4)).read_bytes())
    cluster.start(f"{OLD} join --dir old --name old {cluster.invite('--member --standby')}").logs(RUNNING)
    command = cluster.start(f"{ROTATE} --grace 0s")
    waits_for(cluster, "the member old cannot list its clients' connections: upgrade it")
    command.kill()
    cluster.sh(f"{ROTATE} --force")
    wait_for(lambda: status(cluster)["phase"] == "none", WAIT_S, "the end of the rotation")
    cluster.sh("MOAT_CLIENT_DIR=old/client moat ctl put a 1")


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
    said = cluster.sh(ROTATE)
    has(said, "keep their access", "grace period lasts until", "manual", "still trusted", "0 --force")
    same(said.count("must confirm the new CAs"), 1)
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


@test("a rotation renews a machine that a copy of the CA has enrolled only with --keep", tier="ci")
def adopted(scratch):
    cluster = formed(scratch, 1)
    cluster.copy_ca(CA, "copy")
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


@both_routes("a rotation whose command is killed again and again finishes with one new CA for each role",
             tier="ci")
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


@test("a command that is repeated just after the old CAs were retired begins no second rotation", tier="ci")
def repeated_at_retirement(scratch):
    cluster = formed(scratch, 1)
    cluster.sh(f"{ROTATE} && mv {CA}/trust-final.pem .")  # the rotation will stop after the retirement
    command = cluster.start("moat pki rotate-ca --grace 0s")
    waits_for(cluster, "needs the recovery key")
    command.kill()
    pause = f"kill -STOP {cluster.programs[0].process.pid}"  # the attendant, while it has no lock
    cluster.sh(f"flock {CA}/invitations/lock flock {CA}/record sh -c '{pause}' && mv trust-final.pem {CA}")
    has(cluster.sh(ROTATE), "The rotation has finished")
    has(cluster.sh(ROTATE), "Nothing was changed")
    cluster.programs[0].process.send_signal(signal.SIGCONT)


@test("a rotation continues after the CA is recovered, and --again begins another", tier="ci")
def recovered(scratch):
    cluster = formed(scratch, 1, "app")
    cluster.sh(ROTATE)
    cluster.lose_ca()
    cluster.sh("moat pki recover --recovery-key key --yes --force")
    same(status(cluster)["phase"], "clients")
    for again in ("", "--again"):
        cluster.sh(f"{ROTATE} {again} && moat join --renew --dir app && {ROTATE} --grace 0s")
        finishes(cluster)
        cluster.sh(put("app"))
    same(status(cluster)["signs"], "tls-3")
    cluster.lose_ca("stolen")
    cluster.sh(f"moat pki recover --recovery-key key --yes --force && {ROTATE}")
    same(status(cluster)["signs"], "tls-4")


@test("a CA with a passphrase is rotated, and the new keys have the passphrase", tier="soak")
def passphrase(scratch):
    cluster = Local(scratch)
    cluster.sh("echo secret >phrase")
    cluster.form(1, "--recovery-key key --passphrase-file phrase")
    cluster.sh(f"{ROTATE} --grace 0s --passphrase-file phrase")
    finishes(cluster)
    has(Path(CA, "ca/tls-2/key.pem").read_text("ascii"), "ENCRYPTED")


@test("a member of 0.3.0 blocks a rotation until it is upgraded", tier="ci")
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


@test("a finished rotation is repeated after a revocation, a new recovery key, or some minutes", tier="ci")
def repeated(scratch):
    cluster = formed(scratch, 1)
    cluster.lab.needs("faketime")
    cluster.sh(f"{ROTATE} --grace 0s")
    finishes(cluster)
    cluster.enrol("--user app --read /a", "--dir app")
    ask = "moat pki rotate-ca --recovery-key"  # without --yes, a new rotation fails at its question
    has(cluster.sh(f"{ask} key"), "Nothing was changed")
    for offset in ("+11m", "-1h"):
        has(cluster.fails(f"faketime -m --exclude-monotonic -f {offset} {ask} key"), "--yes")
    cluster.sh("moat pki revoke app")
    has(cluster.fails(f"{ask} key"), "--yes")
    cluster.sh(f"{ROTATE} --grace 0s")
    finishes(cluster)
    has(cluster.sh(f"{ask} key"), "Nothing was changed")
    cluster.sh("moat pki seal --new-key --recovery-key other --yes")
    has(cluster.fails(f"{ask} other"), "--yes")


@test("a rotation's options can change while other commands write to the CA directory", tier="ci")
def busy_directory(scratch):
    cluster = formed(scratch, 1)
    other = cluster.start("sh -c 'until [ -e stop ]; do moat pki issue a --profile client || exit; done'")
    cluster.sh(f"for days in $(seq 15); do {ROTATE} --grace ${{days}}d || exit; done; touch stop")
    same(other.ends(), 0, other.log())


@test("a rotation cancels the open tokens at once, because a copy of the CA directory has them")
def open_token(scratch):
    cluster = formed(scratch, 1)
    token = cluster.invite("--user thief --root")
    cluster.sh(ROTATE)
    has(cluster.fails(f"moat join --dir thief {token}"), "cancelled")


def overwrite(member, stop):
    """Keep replacing a published certificate, until the member refuses the client."""
    link = http.client.HTTPSConnection(*member.address, context=context("thief"), timeout=WAIT_S)
    while not stop.is_set():
        link.request("POST", "/v3/kv/put", b'{"key": "%s"}' % base64.b64encode(b"/_moat/cert/root"))
        link.getresponse().read()


@test("with --force, writes, issuers and learners from a copy of the old CA block no rotation", tier="ci")
def stolen(scratch):
    cluster = Named(scratch).form(1, "--recovery-key key")
    cluster.copy_ca("a/ca", "copy")
    cluster.sh(f"rm copy/cluster && sleep 1 && {ROTATE}")  # CAs are ordered by seconds
    # The member takes this issuer, whose notBefore is later than that of the new CA's issuer.
    cluster.lab.needs("faketime")
    cluster.restart_unattended()
    cluster.sh("faketime -m --exclude-monotonic -f +4m moat pki renew a --dir copy && "
               "moat ctl put /_moat/certs-for-servers <copy/issued/a/server-cert.pem && "
               "cp copy/issued/a/cert.pem same-key && moat ctl put /_moat/cert/a <same-key")
    offered = cluster.sh("cat same-key")
    wait_for(lambda: cluster.members[0].read("pki/cert.pem") == offered, WAIT_S, "the copy's issuer")
    cluster.sh("moat pki renew a --new-key --dir copy && "
               "cat copy/issued/a/cert.pem same-key | moat ctl put /_moat/cert/a && "
               "moat ctl member add x --learner --peer-urls https://127.0.0.1:1 && "
               "moat join --renew --dir a/client && moat join --renew")
    cluster.sh("moat pki issue root --profile client --replace --dir copy && cp -r a/client thief && "
               "cp copy/issued/root/cert.pem copy/issued/root/key.pem thief")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        stop = threading.Event()
        writers = [pool.submit(overwrite, cluster.members[0], stop) for _ in range(3)]
        try:
            has(cluster.sh(f"{ROTATE} --grace 0s --force"), "has finished")
            check(all(writer.exception(WAIT_S) for writer in writers), "the old CA's client still writes")
        finally:
            stop.set()
    cluster.sh("moat ctl put a 1 && ! openssl verify -CAfile a/pki/members.pem copy/issued/a/cert.pem")


@test("--force without a grace period keeps the members' own clients, and a standby", tier="ci")
def hurried(scratch):
    cluster = formed(scratch, 1)
    cluster.start(f"moat join --dir standby {cluster.invite('--member --standby')}").logs(RUNNING)
    cluster.programs[-1].process.send_signal(signal.SIGSTOP)  # delays its renewal, but not its server
    command = cluster.start(f"{ROTATE} --grace 0s --force")
    waits_for(cluster, "members' own clients")
    cluster.programs[-2].process.send_signal(signal.SIGCONT)
    same(command.ends(), 0, command.log())
    wait_for(lambda: status(cluster)["phase"] == "none", WAIT_S, "the end of the rotation")
    cluster.sh(f"for d in {STATE}/*/client standby/client; do "
               "MOAT_CLIENT_DIR=$d moat ctl put a 1 || exit; done")
    cluster.sh(f"cmp {CA}/members.pem standby/pki/members.pem")


@test("a rotation waits for a member whose disk is full, and continues when it has space", tier="ci")
def full_disk(scratch):
    cluster = Named(scratch).form(1, "--recovery-key key")
    member = cluster.members[0]
    cluster.stop(cluster.programs[0])
    cluster.lab.sh(f"cd {member.dir} && mkdir disk && mount -t tmpfs -o size=1m none disk && "
                   "cp -a pki data/fixtures disk && mount --bind disk/pki pki && "
                   "mount --bind disk/fixtures data/fixtures")
    cluster.start(cluster.programs[0].line).logs(RUNNING)
    for grace, reason in (("7d", "does not trust the new CAs"), ("0s", "does not present")):
        cluster.fails("cat /dev/zero >a/disk/filler")
        command = cluster.start(f"{ROTATE} --grace {grace}")
        waits_for(cluster, reason)
        member.logs("pki.not_updated", "ca.pem: no space" if grace == "7d" else "cert.pem: no space")
        cluster.sh("moat ctl put a 1 && rm a/disk/filler")
        same(command.ends(), 0, command.log())
        if grace == "7d":
            unconfirmed(cluster)
    wait_for(lambda: status(cluster)["phase"] == "none", WAIT_S, "the end of the rotation")
    cluster.sh("moat ctl put a 2")
