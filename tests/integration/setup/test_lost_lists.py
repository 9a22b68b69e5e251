"""A power cut damages every revocation list on the members of a cluster from `moat init`."""

import json

from harness import same
from hosts import Site
from invited import form
from routes import both_routes
from ssh_site import HEALTH, MEMBERS, eventually, refused, token

PKI = "/etc/moat/pki"
LISTS = f"{PKI}/*crl.pem $(find /var/lib/moat -name crl.pem)"


def list_findings(site, host):
    findings = json.loads(site.run(host, "moat doctor -w json")[1])["findings"]
    return [finding for finding in findings if "crl.pem" in finding["where"]]


@both_routes("members that have lost every revocation list form a quorum, and restore the lists", tier="ci")
def every_copy(scratch):
    site = Site(scratch, *MEMBERS, "app", separate=True)
    form(site, *MEMBERS)
    site.sh("app", f"moat join {token(site)}")
    site.sh("one", "moat pki revoke app")
    site.on(MEMBERS, "systemctl stop moat")
    for host, damage in zip(MEMBERS, ("rm", "truncate --size 0", "shred --exact --iterations 1")):
        site.sh(host, f"{damage} {LISTS}")
    site.switch_off(*MEMBERS)
    site.boot(*MEMBERS)
    eventually(site, "one", HEALTH)
    for host in MEMBERS:
        eventually(site, host, f"openssl crl -noout -in {PKI}/members-crl.pem && "
                               f"openssl crl -noout -text -in {PKI}/crl.pem | grep 'Serial Number'")
        same(list_findings(site, host), [])
    refused(site, "app", "moat ctl get a", "revoked")

    site.sh("two", f"systemctl stop moat && rm {PKI}/crl.pem")
    finding, = list_findings(site, "two")
    site.sh("two", finding["fix"])
    same(list_findings(site, "two"), [])
    start = "moat join --ssh" if scratch.over_ssh else "systemctl start moat"
    site.sh("two", f"rm {PKI}/*crl.pem && {start}")
    eventually(site, "two", f"{HEALTH} && test -s {PKI}/crl.pem")
