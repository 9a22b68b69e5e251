"""moat doctor and the status page in clusters whose members are behind NAT."""

import json
import shutil
from typing import Any

from diagnosis import SETTLE_S_MAX
from harness import Failure, Scratch, check, has, same, test, wait_for
from hosts import Site
from layouts import FIVE, ONE_LAN, STAR, TWO_REACHABLE, Layout, add_member, all_serve, build, enrol
from previous_release import LAST_RELEASE, require
from status_page import text_of

IGNORED = {"disk-slow"}  # tests share one disk, which may really be slow
Report = dict[str, Any]


def finds(site: Site, host: str, *wanted: str, **layout: Any) -> Report:
    """Wait until doctor on the host has exactly these findings, and these values in its layout."""
    reports = []

    def attempt() -> bool:
        status, out, err = site.run(host, "moat doctor -w json")
        check(status in (0, 1), "exit status", status, err)
        report = json.loads(out)
        same(status, int(bool(report["findings"])), "the exit status for:\n" + out)
        report["findings"] = [f for f in report["findings"] if f["id"] not in IGNORED]
        report["layout"] = report.get("layout", {})
        for losses in report["layout"].get("fatal_losses", []):
            losses.sort()
        reports.append(report)
        return (sorted(f["id"] for f in report["findings"]) == sorted(wanted)
                and all(report["layout"].get(key) == value for key, value in layout.items()))

    try:
        wait_for(attempt, SETTLE_S_MAX, "")
    except Failure:
        got = [f"{key}: {r[key]}" for r in reports[-1:] for key in ("findings", "not_checked", "layout")]
        raise Failure("\n".join([f"{host}: wanted {wanted} {layout}", *got])) from None
    return reports[-1]


def is_healthy(site: Site, layout: Layout, fatal: list[list[str]]) -> None:
    """Every host has no finding, and has examined every member."""
    for host in site.names:
        report = finds(site, host, fatal_losses=fatal)
        same(sorted(report["layout"]["outbound"]), sorted(name for name in layout if layout[name]))
        has("\n".join(report["checked"]), f"hashes of {len(layout)} members",
            *(f"peer connections of member {name}" for name in layout))


def add_client(site: Site, rights: str = "--root") -> None:
    site.sh("app", "rm /etc/moat/moat.yaml")  # doctor would examine the package's unused configuration
    enrol(site, "app", rights)


def page(site: Site, host: str) -> str:
    return site.sh(host, "moat ctl web --out ~/page.html >&2 && cat ~/page.html")


def drop(site: Site, host: str, match: str) -> None:
    site.sh(host, "nft 'add table cuts; add chain cuts in { type filter hook input priority 0; }; "
                  f"add rule cuts in {match} drop'")


def star(scratch: Scratch, ssh: bool) -> None:
    site = build(scratch, STAR, ssh, app="a")
    add_client(site)
    site.sh("app", "nft 'add table sent; add chain sent out { type filter hook output priority 0; }; "
                   "add rule sent out ip daddr 192.168.1.10 counter; add rule sent out udp dport 53 counter'")
    is_healthy(site, STAR, [["one"]])
    counters = site.sh("app", "nft list table sent")
    same(counters.count("counter packets 0 "), 2, "no packets to the LAN address or to DNS:\n" + counters)
    has(site.run("app", "moat doctor")[1], "one is a single point of failure", "moat join --address",
        "a rollback of one stops the cluster")
    shown = page(site, "app")
    has(text_of(shown, "verdict"), "Healthy. Has a single point of failure.")
    has(text_of(shown, "links"), "Separate sites", "one is a single point of failure")
    metrics = site.sh("one", "cd ~/.config/moat; curl -sS --cacert servers.pem --cert cert.pem --key key.pem "
                             "https://127.0.0.1:2379/metrics | grep ^moat_link_state")
    same([metrics.count(f'state="{state}"') for state in ("between_sites", "down")], [1, 0], metrics)

    site.sh("three", "systemctl stop moat")  # "two" has the same LAN address, and answers
    finding, = finds(site, "two", "member-down")["findings"]
    has(finding["fix"], "on the machine of three, run: moat doctor")
    site.sh("three", "systemctl start moat")
    all_serve(site, "three")

    site.switch_off("one")
    finding, = finds(site, "two", "no-quorum")["findings"]
    has(finding["cause"], "down: one (", "the state of three is unknown")
    site.sh("two", "systemctl stop moat")
    site.start("two", "systemctl start moat")  # the member lists no members until it has had a leader
    finding, = finds(site, "two", "no-quorum")["findings"]
    has(finding["cause"] + finding["fix"], site.address("one"))
    check("three" not in finding["fix"], finding)


@test("a star has no finding, its centre is named as its weakness, and a leaf blames only the lost centre",
      tier="ci")
def direct_star(scratch: Scratch) -> None:
    star(scratch, False)


@test("doctor examines a star through the centre's sshd", tier="soak")
def ssh_star(scratch: Scratch) -> None:
    star(scratch, True)


def one_lan(scratch: Scratch, ssh: bool) -> None:
    site = build(scratch, ONE_LAN, ssh, app="b")
    add_client(site)
    is_healthy(site, ONE_LAN, [])
    has(text_of(page(site, "app")), "Can lose 1 member.", "Both, on their LAN")
    drop(site, "three", f"ip saddr {site.address('two')}")
    finding, = finds(site, "app", "peer-link-down", fatal_losses=[["one"]])["findings"]
    has(finding["fix"], "on their LAN", site.address("two"), site.address("three"))
    site.sh("three", "nft delete table cuts")
    finds(site, "app", fatal_losses=[])
    site.switch_off("one")
    same(finds(site, "two", "member-down")["findings"][0]["where"], "member one")


def two_reachable(scratch: Scratch, ssh: bool) -> None:
    site = build(scratch, TWO_REACHABLE, ssh, app="b")
    add_client(site)
    is_healthy(site, TWO_REACHABLE, [])
    drop(site, "two", f"ip saddr {site.router('three').address}")
    finding, = finds(site, "app", "peer-link-down", fatal_losses=[["one"]])["findings"]
    has(finding["fix"], "on the machine of three, run:", "only the outbound member three can open this link")


def five(scratch: Scratch, ssh: bool) -> None:
    site = build(scratch, FIVE, ssh, app="a")
    add_client(site)
    is_healthy(site, FIVE, [["one", "two"]])
    has(text_of(page(site, "four"), "verdict"), "Healthy. Can lose 1 member.")


for over_ssh, how in ((False, "directly"), (True, "over SSH")):
    for sentence, scenario in (
            ("doctor reports a LAN link only while it is down", one_lan),
            ("doctor's fix for a blocked link starts at the outbound member", two_reachable),
            ("doctor names both reachable members of five as a fatal loss", five)):
        test(f"{sentence} ({how})", tier="soak")(lambda scratch, f=scenario, ssh=over_ssh: f(scratch, ssh))


@test("doctor names the member whose loss cuts off a standby, also for a user without the role root",
      tier="soak")
def standby(scratch: Scratch) -> None:
    site = build(scratch, ONE_LAN, spare="b", app="c")
    add_member(site, "spare", "--standby")
    add_client(site, "--write '/app/*'")
    isolating = [{"member": "one", "cuts_off": ["spare"]}]
    for host in ("spare", "app", "two"):
        report = finds(site, host, fatal_losses=[], isolating_losses=isolating)
        has("\n".join(report["checked"]), "member spare at", "member three at")
    site.switch_off("one")
    same(finds(site, "two", "member-down")["findings"][0]["where"], "member one")
    finds(site, "spare", "endpoint-unreachable", "learner-no-leader")


@test("doctor explains a stopped copy of an outbound member, and does not suggest to start it", tier="soak")
def copy(scratch: Scratch) -> None:
    site = build(scratch, STAR, spare="c")
    site.copy("two", "spare")
    site.boot("spare")
    finding, = finds(site, "spare", "data-dir-copy")["findings"]
    has(finding["cause"] + finding["fix"], "a copy of the member two", "moat leave")
    finds(site, "two", fatal_losses=[["one"]])


@test("doctor on a leaf explains that a rollback of the centre has stopped the star", tier="soak")
def rollback(scratch: Scratch) -> None:
    require(LAST_RELEASE)
    site = build(scratch, STAR)
    shutil.copy(LAST_RELEASE, "/run/lab/previous")
    site.sh("one", "systemctl stop moat && ln -sf /run/lab/previous /run/host/moat")
    site.start("one", "systemctl start moat")
    findings = {f["id"]: f for f in finds(site, "two", "release-lacks-outbound", "no-leader")["findings"]}
    same(findings["release-lacks-outbound"]["where"], "member one")
    has(findings["no-leader"]["fix"], "upgrade each member")
    site.sh("one", "ln -sf /run/lab/installed /run/host/moat && systemctl restart moat")
    finds(site, "two", fatal_losses=[["one"]])
