"""A rolling upgrade and a rollback of a cluster that the last release created with `moat init --ssh`."""

import json
import re
import shutil

from harness import MOAT, WAIT_S, has, same, test, wait_for
from previous_release import LAST_RELEASE, require
from ssh_site import HEALTH, MEMBERS, eventually, with_client

PROGRAMS = {"old": "/run/lab/installed", "new": "/run/lab/new"}
WRITER = "n=0; until [ -e stop ]; do n=$((n + 1)); {program} ctl put /{name}/$n $n || exit; done"


def install(site, host, program):
    """Do what the package does, and check that the member and the CA's service run the program."""
    site.sh(host, f"cp {program} moat.deb && dpkg --install --force-confold moat.deb && "
                  "if systemctl is-active moat-ca; then systemctl restart moat-ca; fi && "
                  f"for file in /run/host/moat*.pid; do cmp {program} /proc/$(cat $file)/exe || exit; done")
    eventually(site, host, HEALTH + " && ! moat ctl level | grep 'not connected'")


def written(writer):
    return writer.log().count("OK\n")


def await_writes(writer):
    wanted = written(writer) + 3
    wait_for(lambda: written(writer) >= wanted or not writer.alive(), WAIT_S, "more writes")
    same(writer.process.poll(), None, writer.log()[-500:])


def lead(site, host):
    """Transfer the leadership to the member on this host."""
    members = json.loads(site.sh(host, "moat ctl member list -w json"))["members"]
    (number,) = [member["ID"] for member in members if member["name"] == host]
    endpoints = ",".join(member["clientURLs"][0] for member in members)
    eventually(site, host, f"moat ctl --endpoints {endpoints} move-leader {number:x}")


def renew_client(site):
    """Give the client an SSH certificate from the release that the CA's host now runs."""
    certificate = ".config/moat/key.pem-cert.pub"
    site.sh("app", f"cp {certificate} former.pub")
    site.sh("one", "moat pki renew app")
    eventually(site, "app", f"moat join --renew && ! cmp {certificate} former.pub")


@test("a cluster over SSH is upgraded from the last release and rolled back, while clients write and renew",
      tier="ci")
def rolling(scratch):
    site = with_client(scratch, *MEMBERS, program=require(LAST_RELEASE))
    site.only_port_22()
    shutil.copy(MOAT, PROGRAMS["new"])
    lease = site.sh("app", "moat ctl lease grant 600").split()[1]
    site.sh("app", f"moat ctl put /leased yes --lease {lease}")
    watch = site.start("app", "moat ctl watch --prefix /new/ --rev 1")
    writers = {name: site.start("app", WRITER.format(program=program, name=name))
               for name, program in PROGRAMS.items()}

    def serves():
        for writer in writers.values():
            await_writes(writer)
        for host in MEMBERS:
            endpoint = f"--endpoints https://{site.address(host)}:2379"
            has(site.sh("app", f"moat ctl {endpoint} lease keep-alive --once {lease}"), "TTL(600)")

    for program in (PROGRAMS["new"], PROGRAMS["old"]):
        for host in MEMBERS:
            lead(site, host)  # the member hands the leadership over when it stops
            install(site, host, program)
            serves()
            lead(site, host)
            serves()
        renew_client(site)
        serves()

    site.sh("app", "touch stop")
    for name, writer in writers.items():
        same(writer.ends(), 0, writer.log()[-500:])
        for host in MEMBERS:
            read = f"moat ctl --endpoints https://{site.address(host)}:2379 get --prefix /{name}/ -w json"
            versions = [pair["version"] for pair in json.loads(site.sh("app", read))["kvs"]]
            same(versions, [1] * written(writer), f"the writes of the {name} client on {host}")
    keys = [f"/new/{number + 1}" for number in range(written(writers["new"]))]
    watch.logs(keys[-1] + "\n")
    same(re.findall(r"^/new/\d+$", watch.log(), re.M), keys, "the watch's events")
    same(site.sh("app", "moat ctl get /leased --print-value-only"), "yes\n")
    return f"{sum(map(written, writers.values()))} writes"
