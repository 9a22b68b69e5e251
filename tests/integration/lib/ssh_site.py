"""Clusters from `moat init` on separate hosts, with the CA on the host "one" and a client on "app"."""

from harness import MOAT, WAIT_S, Scratch, check, has, wait_for
from hosts import Site
from invited import form, tokens_in

MEMBERS = ("one", "two", "three")
HEALTH = "moat ctl endpoint health --cluster"
ETCDCTL = 'eval "$(moat ctl env)"; /run/lab/peers/etcd-3.4/etcdctl --command-timeout 20s'


def token(site: Site, options: str = "--user app --root") -> str:
    return tokens_in(site.sh("one", f"moat invite --no-wait {options}"))[0]


def with_client(scratch: Scratch, *members: str, program: str = MOAT) -> Site:
    """A cluster over SSH and its enrolled client. The hosts have no firewall yet."""
    site = Site(scratch, *members, "app", program=program, separate=True)
    form(site, *members, options="--ssh")
    site.sh("app", f"moat join {token(site)}")
    return site


def eventually(site: Site, host: str, line: str) -> None:
    wait_for(lambda: site.run(host, line)[0] == 0, WAIT_S, f"{line} on {host}")


def refused(site: Site, host: str, line: str, *parts: str) -> None:
    """The command fails, and its message has these parts."""
    status, output, errors = site.run(host, line)
    check(status != 0, line, output)
    has(errors, *parts)
