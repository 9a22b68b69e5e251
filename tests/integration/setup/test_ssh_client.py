"""The clients of a cluster from `moat init --ssh`: failover, local ports, replacements and doctor."""

import json

from fault_injection import delay_last_host
from harness import WAIT_S, check, has, same, test, wait_for
from hosts import Site
from howto import blocks
from invited import form, tokens_of
from ssh_site import ETCDCTL, MEMBERS

PATIENT = "moat ctl --dial-timeout 20s --command-timeout 20s"
DIRECTORY = "/home/root/.config/moat"


def invite(site, options, host="one"):
    return tokens_of(site.start(host, f"moat invite {options}"), 1)[0]


def refused(site, line, *parts):
    status, _, errors = site.run("app", line)
    check(status != 0, line)
    has(errors, *parts)


def finds(site, *wanted, prefix=""):
    """Wait until the client's doctor reports exactly these findings, and return them as text."""
    seen = []
    site.sh("app", "rm -f /etc/moat/moat.yaml")  # the package's server has findings of its own

    def attempt():
        seen[:] = json.loads(site.run("app", prefix + "moat doctor -w json")[1])["findings"]
        return [finding["id"] for finding in seen] == list(wanted)

    try:
        wait_for(attempt, WAIT_S, wanted)
    finally:
        same([finding["id"] for finding in seen], list(wanted), json.dumps(seen, indent=1))
    return json.dumps(seen)


def prefer(site, host):
    """Make a member the client's first endpoint."""
    url = f"https://{site.address(host)}:2379"
    site.sh("app", f"sed -i '\\|{url}|d; /^endpoints:/a\\  - {url}' {DIRECTORY}/client.yaml")


def add(site, host):
    site.sh(host, f"moat join {invite(site, '--member')}")


def cluster(scratch, *spares, members=MEMBERS):
    site = Site(scratch, *members, "app", *spares, separate=True)
    site.only_port_22()
    form(site, *members, options="--ssh")
    return site


@test("a client over SSH and its local port survive a power cut of their member, and follow its replacement",
      tier="ci")
def failover(scratch):
    site = cluster(scratch, "four")
    site.sh("app", f"moat join {invite(site, '--user app --root')}")
    prefer(site, "three")
    site.sh("app", f"moat ctl put key before && for n in 1 2; do cp -a {DIRECTORY} stale$n; done")
    has(site.sh("app", "moat join --ssh --listen 12379"), '["127.0.0.1:12379"]', "use_proxies: true")
    watches = [site.start("app", f"{ctl} --keepalive-time 1h watch --rev 1 key")
               for ctl in ("moat ctl", ETCDCTL)]
    for watch in watches:
        watch.logs("before")
    site.switch_off("three")
    site.sh("app", f"for n in 1 2 3; do {ETCDCTL} put key after || exit; done")
    for watch in watches:
        watch.logs("after")

    replacement = invite(site, "--member --replace three", host="app")
    site.sh("four", f"moat join {replacement}")
    output = site.sh("app", f"MOAT_CLIENT_DIR=stale1 {PATIENT} endpoint health --cluster 2>&1")
    same([" is healthy" in line for line in output.splitlines()], [True] * 3, output)
    finds(site, prefix="MOAT_CLIENT_DIR=stale2 ")
    finds(site, prefix='eval "$(moat ctl env)"; ')


@test("a local port avoids a member that hangs or is cut off, and uses it again afterwards", tier="ci")
def unhealthy_member(scratch):
    site = cluster(scratch)
    has(site.sh("app", f"systemctl start moat && moat join {invite(site, '--user app --root')}"),
        "Stopped and disabled the empty database")
    site.sh("app", "moat join --ssh --listen 12379")
    three = json.loads(site.sh("three", "moat join --ssh -w json"))["member_id"]
    read = 'eval "$(moat ctl env)"; for n in 1 2 3 4; do moat ctl get key -w json || exit; done'

    def only_others_answer():
        status, output, _ = site.run("app", read)
        return status == 0 and str(int(three, 16)) not in output

    cut = f"nft insert rule inet only22 in ip saddr {site.address('one')}-{site.address('two')} drop"
    for fault, repair in (("kill -STOP $(cat /run/host/moat.pid)", "kill -CONT $(cat /run/host/moat.pid)"),
                          (cut, "nft flush ruleset && nft -f /etc/nftables.conf")):
        site.sh("three", fault)
        wait_for(only_others_answer, WAIT_S, "four reads in a row")
        prefer(site, "three" if fault == cut else "two")  # a member keeps its results in a new order
        for _ in range(3):
            check(only_others_answer(), "a read went to the failed member")
        site.sh("three", repair)
        wait_for(lambda: str(int(three, 16)) in site.run("app", read)[1], WAIT_S, "the member's return")


@test("join --listen checks its ports, returns after a reboot, waits for the cluster, and ends with leave")
def local_ports(scratch):
    site = cluster(scratch, members=("one",))
    site.sh("one", f"{ETCDCTL} put key value")
    refused(site, "moat join --ssh --listen 12379", "Nothing has joined here")
    join = f"moat join {invite(site, '--user app --root')} --owner postgres --dir /home/postgres/db"
    for ports, why in (("x", "expected a port number"), ("0", "expected a port number"),
                       ("db:2379", "IP-ADDRESS:PORT"), ("2379,0.0.0.0:2379", "twice"),
                       ("12379=2379", "a member's HOST:PORT"), ("12379=", "a member's HOST:PORT"),
                       ("80", "Permission denied"), ("10.0.0.1:2379", "cannot listen on 10.0.0.1:2379"),
                       (",".join(map(str, range(2000, 2017))), "at most 16")):
        refused(site, f"{join} --listen {ports}", why)
    has(site.sh("app", f"{join} --listen 12379,12380"), "moat-listen@postgres", "127.0.0.1:12380")
    refused(site, f"{join}2 --listen 12381", "already serves the ports of /home/postgres/db")
    site.switch_off("one", "app")
    site.boot("app")
    site.sh("app", f"systemctl is-active moat-listen@postgres && {join} --listen 12380")
    site.boot("one")
    own = "export MOAT_CLIENT_DIR=/home/postgres/db; "
    site.sh("app", "systemctl stop moat-listen@postgres")
    restart = "moat join --ssh --listen 12380 --dir /home/postgres/db"
    has(finds(site, "client-port-closed", prefix=own), restart)
    site.sh("app", restart)
    finds(site, prefix=own)
    has(site.sh("app", f"{own}{ETCDCTL} get key"), "value")
    site.sh("app", own + "moat doctor tls && moat ctl member top --once && moat ctl web --out page && "
                         "moat pki list && moat access export && moat ctl snapshot save copy.db")

    site.sh("app", own + "moat join --ssh --listen '' && ! systemctl is-enabled moat-listen@postgres")
    has(site.run("app", own + "moat ctl env")[2], "moat join --ssh --listen")
    refused(site, own + "moat join --forward", "has no local ports")
    foreground = site.start("app", own + "runuser -u postgres -- moat join --ssh --listen 12381")
    foreground.logs("until you stop this command")
    has(site.sh("app", own + "moat verify --against https://127.0.0.1:12381 " + " ".join(
        f"--against-{flag} $MOAT_CLIENT_DIR/{name}.pem"
        for flag, name in (("cacert", "servers"), ("cert", "cert"), ("key", "key")))), "equal at revision")
    site.sh("app", own + "moat join --ssh --listen 12379")
    same(foreground.ends(), 0, foreground.log())
    site.sh("app", own + "moat leave --yes && ! systemctl is-active moat-listen@postgres && "
                         "test ! -e $MOAT_CLIENT_DIR && rmdir /etc/moat/listen")


@test("join --ssh refuses a path that another account controls, and ignores a FIFO named listen", tier="ci")
def foreign_files(scratch):
    site = cluster(scratch, members=("one",))
    site.sh("app", f"moat join {invite(site, '--user app --root')}")
    site.sh("app", "runuser -u postgres -- ln -sT /home/root/.config /home/postgres/.config")
    for join in ("moat join --ssh --listen 12379", "moat join --ssh=false"):
        refused(site, f"{join} --owner postgres", "belongs to user 0")
        refused(site, f"{join} --dir /home/postgres/.config/moat", "could redirect")
    site.sh("app", f"test ! -e /etc/moat/listen && mkfifo {DIRECTORY}/listen && {PATIENT} put key value")


@test("a client directory can be root's symbolic link to another account's directory", tier="ci")
def linked_directory(scratch):
    site = cluster(scratch, members=("one",))
    site.sh("app", "install -d -o postgres -g postgres /var/lib/db && ln -s /var/lib/db /etc/db")
    join = f"moat join {invite(site, '--user app --root')} --owner postgres --dir /etc/db --listen 12379"
    site.sh("app", f"{join} && {join} && moat leave --yes --dir /etc/db")
    site.sh("app", "test ! -e /var/lib/db/key.pem && ! systemctl is-active moat-listen@postgres")


@test("monitoring: each of Prometheus's local ports leads to one member, and never to another", tier="ci")
def scraping(scratch):
    page = "docs/howto/monitoring.md"
    site = cluster(scratch)
    token = invite(site, "--user prometheus")
    site.sh("app", f"moat join {token} --dir /etc/prometheus/moat --owner prometheus")
    listen = blocks(page, "Scrape through port 22")[0].text
    said = site.sh("app", "exec 2>&1\n" + listen.replace("=10.0.0.2", "=two"))
    same((said.count("Warning"), said.count("https://two:2379 is not an endpoint")), (1, 1), said)
    site.sh("app", listen)
    curl = "cd /etc/prometheus/moat && curl -sS --cacert servers.pem --cert cert.pem --key key.pem"
    for member in json.loads(site.sh("one", "moat ctl member list -w json"))["members"]:
        url = f"https://127.0.0.1:{12381 + MEMBERS.index(member['name'])}/metrics"
        for _ in MEMBERS:
            has(site.sh("app", f"{curl} {url}"), f'etcd_server_id{{server_id="{member["ID"]:x}"}} 1')
    site.sh("three", "systemctl stop moat")
    refused(site, f"{curl} https://127.0.0.1:12383/metrics", "curl: (35)")


@test("a client over SSH with a round trip of 700 ms joins, writes and renews", tier="soak")
def slow_link(scratch):
    site = cluster(scratch)
    delay_last_host(scratch, site, 700)
    site.sh("app", f"moat join {invite(site, '--user app --root')}")
    site.sh("app", "moat ctl --command-timeout 30s put key value")
    forget = f"sed -i '/{site.address('three')}/d' {DIRECTORY}/client.yaml"
    has(site.sh("app", f"{forget} && moat join --renew"), "updated the endpoints")


@test("an enrolled client follows the move to port 22 after a trial, and then a published host key",
      tier="ci")
def move(scratch):
    site = Site(scratch, *MEMBERS, "app", separate=True)
    form(site, *MEMBERS)
    join = f"moat join {invite(site, '--user app --root')}"
    refused(site, join + " --listen 12379", "--listen is for a tunnel")
    site.sh("app", join)
    site.on(("one", "two"), "moat join --ssh")
    refused(site, "moat join --ssh", "has not moved to port 22")
    has(finds(site, "ssh-move-unfinished"), "10.0.0.3 moat join --ssh")
    site.sh("three", "moat join --ssh")
    finds(site)
    site.sh("app", "echo 'ProxyCommand false' >/etc/ssh/ssh_config.d/broken.conf")
    refused(site, "moat join --ssh", "still connects as before")
    site.sh("app", "moat ctl put a 1 && rm /etc/ssh/ssh_config.d/broken.conf && moat join --ssh")
    site.only_port_22()

    site.sh("three", "cd /etc/ssh && rm ssh_host_* && "
                     "ssh-keygen -q -t ed25519 -N '' -f ssh_host_ed25519_key && systemctl reload ssh")
    has(finds(site, "member-unreachable"), "host key", "10.0.0.3 moat join --ssh")
    site.sh("three", "moat join --ssh")
    same(site.sh("app", f"{PATIENT} --endpoints https://10.0.0.3:2379 put a 2 2>&1"), "OK\n")


@test("running clients over SSH outlive all of their first members", tier="soak")
def outlive(scratch):
    site = cluster(scratch, "two", "three", members=("one",))
    site.sh("app", f"moat join {invite(site, '--user app --root')} --listen 12379")
    lease = site.sh("app", "moat ctl lease grant 30").split()[1]
    keeper = site.start("app", f"moat ctl --keepalive-time 1h lease keep-alive {lease}")
    watch = site.start("app", "moat ctl watch --rev 1 key")
    add(site, "two")
    add(site, "three")
    wait_for(lambda: site.address("three") in site.sh("app", f"sleep 1; cat {DIRECTORY}/client.yaml"),
             150, "the new endpoints")
    site.switch_off("one")
    wait_for(lambda: site.run("app", f"{ETCDCTL} put key after")[0] == 0, WAIT_S, "a write")
    watch.logs("after")
    renewals = keeper.log().count("keepalived")
    wait_for(lambda: keeper.log().count("keepalived") > renewals, WAIT_S, "a renewal of the lease")
    has(finds(site, "member-down"), "10.0.0.1")


@test("the forwarder of join --listen takes its client through a rotation", tier="soak")
def rotation(scratch):
    site = cluster(scratch, members=("one",))
    site.sh("app", f"moat join {invite(site, '--user app --root')} --listen 12379")
    old = site.sh("app", f"cat {DIRECTORY}/forwarding-ca.pub")
    site.start("one", "moat pki rotate-ca --recovery-key /etc/moat/recovery.key --yes --grace 0s")
    look = "moat join --renew; sleep 2; cat /etc/moat/pki/forwarding-ca.pub"  # in place of moat-renew.path
    wait_for(lambda: old not in site.sh("one", look), 200, "the end of the rotation")
    site.sh("app", f"{ETCDCTL} put key value")


@test("a client over SSH returns to direct connections if its cluster is restored without the route",
      tier="soak")
def restored(scratch):
    site = Site(scratch, "one", "two", "app", separate=True)
    form(site, "one")
    site.sh("app", f"moat join {invite(site, '--user app --root')} && moat ctl put key value")
    site.sh("one", "moat ctl snapshot save copy.db && moat join --ssh")
    site.lab.sh("scp -3 root@one:copy.db root@one:/etc/moat/recovery.key root@two:")
    site.sh("app", "moat join --ssh --listen 12379")
    site.switch_off("one")
    site.sh("two", "moat init --members 1 --restore copy.db --recovery-key recovery.key")
    has(site.sh("app", "moat join --renew --endpoints https://10.0.0.2:2379"), "now connects directly")
    has(site.sh("app", "moat ctl get key"), "value")
    wait_for(lambda: "start the forwarder again" in site.log("app"), WAIT_S, "the end of the forwarder")
    site.sh("app", "systemctl restart moat-listen@root")
    has(site.sh("app", 'eval "$(moat ctl env)"; ETCDCTL_ENDPOINTS=127.0.0.1:12379 moat ctl get key'), "value")


@test("backup and make-mirror work on a client over SSH whose first member is off", tier="soak")
def copies(scratch):
    site = cluster(scratch)
    site.sh("app", f"moat join {invite(site, '--user app --root')} && moat ctl put key value")
    site.switch_off("three")
    for line in ("moat backup init /var/backups/db --config backup.yaml",
                 "moat backup run --once --config backup.yaml", "moat access export", "moat pki list"):
        prefer(site, "three")
        site.sh("app", line)
    other = "http://10.0.0.100:2379"
    site.lab.start(f"moat server --data-dir other --listen-client-urls {other} "
                   f"--advertise-client-urls {other}")
    site.start("app", f"moat ctl make-mirror --prefix key {other}")
    wait_for(lambda: "value" in site.lab.run(f"moat ctl --endpoints {other} get key")[1], WAIT_S, "the copy")
