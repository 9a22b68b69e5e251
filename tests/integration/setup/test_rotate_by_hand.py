"""The step-by-step rotation of release 0.3.0's manual keeps working."""

from pathlib import Path

from harness import has, same, test
from hosts import Site
from invited import CA, Local, form

SCRIPT = Path(__file__).parents[2] / "released/rotate-by-hand.sh"
PINS = "/etc/moat/{pki,client}/trust.pem .config/moat/trust.pem /var/lib/moat/fixtures/authority"


def unseal(site):
    """Leave what a cluster of 0.3.0 has after an upgrade."""
    site.sh("etcd-1", "systemctl stop moat-ca && rm /var/lib/moat-ca/trust.pem /var/lib/moat-ca/sealed && "
                      "moat ctl del --prefix /_moat/authority/ && moat pki crl && systemctl start moat-ca")
    site.on(site.names, f"bash -c 'rm -f {PINS}'")


def released_script(scratch, sealed):
    script = SCRIPT.read_text("ascii")
    site = Site(scratch, "etcd-1", "etcd-2", "etcd-3")
    form(site, "etcd-1", "etcd-2", "etcd-3")
    if not sealed:
        unseal(site)
    site.lab.sh("scp .ssh/id_ed25519 root@etcd-1:/run/host/id")
    site.lab.write("/etc/ssh/ssh_config", "IdentityFile /run/host/id\nIdentityFile ~/.ssh/id_ed25519\n",
                   mode="a")
    site.lab.write("/run/lab/rotate", script)
    for choice, new in (("", "tls-2"), ("--members", "members-2")):
        site.shell.sh(f"ssh root@etcd-1 bash /run/lab/rotate {choice} </dev/null")
        has(site.sh("etcd-1", f"moat pki rotate-ca --status {choice}"), f"{new} is the only")
    site.sh("etcd-3", "systemctl restart moat")
    site.on(site.names, "moat ctl --command-timeout 30s put rotated yes && moat join --renew")
    same(site.sh("etcd-3", "cat /etc/moat/pki/ca.pem /etc/moat/pki/members.pem"),
         site.sh("etcd-1", "cat /var/lib/moat-ca/servers.pem"))
    site.sh("etcd-1", "moat invite --user new --root --no-wait | grep -o 'moat1.*' | moat join --dir new -")
    site.sh("etcd-1", "moat join --renew && MOAT_CLIENT_DIR=new moat ctl put a 1")


for _sealed in (True, False):
    test(f"0.3.0's script rotates both CAs of {'a sealed' if _sealed else 'an unsealed'} cluster", tier="ci")(
        lambda scratch, sealed=_sealed: released_script(scratch, sealed))


@test("a client's first pin keeps a CA that was copied by hand")
def first_pin(scratch):
    cluster = Local(scratch).form(1)
    cluster.enrol("--user app --read /a", "--dir app")
    cluster.sh(f"moat pki rotate-ca --members && rm app/trust.pem && cp {CA}/servers.pem app")
    cluster.sh("moat join --renew --dir app")
    cluster.sh(f"test -s app/trust.pem && cmp {CA}/servers.pem app/servers.pem")
