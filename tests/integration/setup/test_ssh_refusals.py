"""What the server, sshd, the clients and the CA refuse in a cluster from `moat init --ssh`."""

from harness import has, same, test
from hosts import Site
from init_site import members, voters
from invited import form
from ssh_site import HEALTH, refused, token, with_client
from sshlab import ask


@test("the server does not start if a port to which sshd forwards lacks mutual TLS", tier="ci")
def unprotected_port(scratch):
    site = Site(scratch, "one", separate=True)
    form(site, "one", options="--ssh")
    site.sh("one", "systemctl stop moat && cp /etc/moat/moat.yaml .")

    def start(kind, urls):
        return (f"sed '/^listen-{kind}-urls:/d' moat.yaml >/etc/moat/moat.yaml && "
                f"echo 'listen-{kind}-urls: {urls}' >>/etc/moat/moat.yaml && systemctl start moat")

    for kind, port in (("client", 2379), ("peer", 2380)):
        for urls in (f"https://10.0.0.1:{port},http://127.0.0.1:{port}",
                     f"https://10.0.0.1:3000,http://0.0.0.0:{port}"):
            seen = len(site.log("one"))
            refused(site, "one", start(kind, urls))
            has(site.log("one")[seen:], f"127.0.0.1:{port} must require mutual TLS")
    secure = "https://10.0.0.1:2379,https://127.0.0.1:2379"
    seen = len(site.log("one"))
    refused(site, "one", start("client", secure + ",http://127.0.0.1:2379"))
    has(site.log("one")[seen:], "127.0.0.1:2379 must require mutual TLS")
    site.sh("one", start("client", secure + ",http://127.0.0.1:3000") + " && moat ctl put a 1")


@test("a client does not log in at a host outside the route, even if known_hosts has its key", tier="ci")
def unlisted_host(scratch):
    site = with_client(scratch, "one")
    key = site.sh("one", "ip address add 10.0.0.50/24 dev eth && cat /etc/ssh/ssh_host_ed25519_key.pub")
    site.sh("app", f"echo '10.0.0.50 {key}' >.ssh/known_hosts && "
                   "echo 'StrictHostKeyChecking no' >.ssh/config")
    site.sh("one", "nft 'add table ip seen; add chain ip seen in { type filter hook input priority 0; }; "
                   "add rule ip seen in ip daddr 10.0.0.50 counter'")
    site.sh("app", "sed -i s/10.0.0.1:/10.0.0.50:/ .config/moat/client.yaml")
    # The timeout exceeds BASTION_UNLISTED_MS, after which a member would accept the host.
    refused(site, "app", "moat ctl --dial-timeout 8s --command-timeout 8s get a",
            "no host key is known for 10.0.0.50", "moat join --renew")
    has(site.sh("one", "nft list table ip seen"), "packets 0 ")
    site.sh("app", "ssh -i .config/moat/key.pem -W 127.0.0.1:2379 moat-forward@10.0.0.50")


@test("the forwarding account cannot connect to a Unix socket that is open to all users", tier="ci")
def unix_socket(scratch):
    site = Site(scratch, "one", separate=True)
    form(site, "one", options="--ssh")
    lab, path = site.lab, "/run/lab/service.socket"
    service = lab.service(path, b"secret")
    lab.sh(f"chmod 777 {path} && scp -rp root@one:/etc/moat/pki root@one:/etc/moat/client .")

    def forward(port, login):
        return lab.start(f"ssh -v -S none -N -L {port}:{path} {login}").logs("Entering interactive session")

    for port, directory in enumerate(("pki", "client"), 81):
        session = forward(port, f"-i {directory}/key.pem moat-forward@one")
        same(ask(port), b"")
        session.logs("open failed")
    same(service.visits, 0)
    site.sshd["one"].logs("refused streamlocal port forward")
    site.sh("one", "cp /etc/ssh/root_keys /etc/ssh/postgres_keys")
    forward(83, "postgres@one")
    same(ask(83), b"secret")


@test("--ssh-url is refused with --ssh or with a member's token for SSH, and nothing changes", tier="ci")
def both_ways(scratch):
    site = Site(scratch, "one", "two", separate=True)
    url = "--ssh-url 'root@%h'"
    unchanged = "! id moat-forward && test ! -e /etc/moat/setup.json"
    refused(site, "one", f"moat init --members 1 --ssh {url}", "use only one of the two ways")
    site.sh("one", unchanged)
    form(site, "one", options="--ssh")
    refused(site, "one", f"moat join --ssh {url}", "--ssh-url")
    join = f"moat join {token(site, '--member')}"
    refused(site, "two", f"{join} {url}", "leave --ssh-url out")
    refused(site, "two", f"{join} --ssh=false", "leave --ssh=false out")
    site.sh("two", f"{unchanged} && {join}")


@test("a new member cannot claim the SSH host of another member", tier="soak")
def claimed_host(scratch):
    site = Site(scratch, "one", "two", separate=True)
    form(site, "one", options="--ssh")
    show = "moat join --renew >/dev/null && cat /etc/moat/pki/member-hosts"
    hosts = site.sh("one", show)
    join = f"moat join {token(site, '--member')} --client-port 3379 --peer-port 3380"
    refused(site, "two", f"{join} --address 10.0.0.1 --behind-nat",
            "10.0.0.1 is the SSH host of the member one", "choose another --address")
    same(site.sh("one", show), hosts)
    same(members(site, "one"), voters("one"))
    site.sh("two", f"{join} --address 10.0.0.2 && {HEALTH}")
