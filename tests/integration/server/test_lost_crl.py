"""A member whose crl.pem or members-crl.pem is missing, empty or damaged."""

import os
import shutil
import signal
import ssl
from pathlib import Path

from crl_site import CLIENTS, MEMBERS, WAIT_S, Site
from harness import check, has, run, same, test, wait_for

DAMAGE = {"missing": Path.unlink,
          "empty": lambda file: file.write_bytes(b""),
          "damaged": lambda file: os.truncate(file, 200)}


def publish_without_ann(site):
    """Return the new crl.pem, once every member has stored both lists."""
    crl = site.revoke("ann")
    site.ca("crl")
    site.put(CLIENTS, crl)
    site.put(MEMBERS, Path(site.ca.file("members-crl.pem")).read_bytes())
    copies = [Path(m.pki, f"published-{kind}-crl.pem") for m in site.members for kind in ("client", "peer")]
    wait_for(lambda: all(map(Path.exists, copies)), WAIT_S, "the stored lists")
    return crl


@test("a member with a lost revocation list starts with the published lists, and restores it", tier="ci")
def restores(scratch):
    site = Site(scratch, 1)
    member, crl = site.first, publish_without_ann(site)
    files = [Path(member.pki, name) for name in ("crl.pem", "members-crl.pem")]
    for count, (state, damage) in enumerate(DAMAGE.items(), 1):
        member.stop()
        for file in files:
            damage(file)
        site.cluster.start_member(member)
        same([site.accepts("ann"), site.accepts("bob")], [False, True], state)
        for file in files:
            member.logs(f"tls.crl_lost  file={file}  state={state}")
            member.logs_exactly(count, f"tls.crl_restored  file={file}")
        same(files[0].read_bytes(), crl)


@test("a reload keeps the revocations of a lost list, which no published list has", tier="ci")
def reloads(scratch):
    site = Site(scratch, 1)
    member = site.first
    publish_without_ann(site)
    file, by_hand = Path(member.pki, "crl.pem"), site.revoke("bob")
    file.write_bytes(by_hand)
    member.process.send_signal(signal.SIGHUP)
    site.rejects_soon("bob")
    file.unlink()
    member.process.send_signal(signal.SIGHUP)
    member.logs(f"tls.crl_lost  file={file}")
    check(not site.accepts("bob"), "after the reload")
    member.process.send_signal(signal.SIGHUP)
    member.logs(f"tls.crl_restored  file={file}")
    has(file.read_text("ascii"), by_hand.decode())


@test("a member starts with a lost revocation list that it cannot restore", tier="ci")
def read_only(scratch):
    disk = scratch.tmpfs("disk", "size=1m")
    site = Site(scratch, 1)
    member = site.first
    publish_without_ann(site)
    member.stop()
    shutil.copytree(member.pki, disk, ignore=shutil.ignore_patterns("*crl.pem"), dirs_exist_ok=True)
    member.flags[member.flags.index(member.pki)] = disk
    same(run(["mount", "-o", "remount,ro", disk])[0], 0)
    site.cluster.start_member(member)
    same([site.accepts("ann"), site.accepts("bob")], [False, True])
    member.logs(f"tls.crl_not_restored  file={disk}/crl.pem")


@test("a member applies its stored revocation lists while it waits for a copy of the database", tier="ci")
def without_database(scratch):
    site = Site(scratch, 2)
    member = site.first
    publish_without_ann(site)
    member.stop()
    site.cluster.start_member(member)
    site.cluster.trims(member)
    site.cluster.kill()
    os.remove(os.path.join(member.data, "moat/db"))
    member.start(ready=False)
    member.logs("storage.repairing  source=peer")
    connection = site.connect("ann", member)
    try:
        connection.request("GET", "/version")
        answer = connection.getresponse().status
    except ssl.SSLError as error:
        answer = error
    has(str(answer), "certificate revoked")


@test("a lost revocation list stops the start if a flag names it, or if no list is published", tier="ci")
def fails_closed(scratch):
    site = Site(scratch, 1)
    member = site.first
    files = {f"--{kind}-crl-file": Path(member.pki, name)
             for kind, name in (("client", "crl.pem"), ("peer", "members-crl.pem"))}

    def check_refusals(with_flag):
        member.stop()
        flags = member.flags
        for flag, file in files.items():
            intact = file.read_bytes()
            file.write_bytes(b"")
            member.flags = [*flags, flag, str(file)] if with_flag else flags
            has(member.sentence(), f"cannot use {file}: the file is empty")
            file.write_bytes(intact)
        member.flags = flags

    check_refusals(with_flag=False)
    site.cluster.start_member(member)
    publish_without_ann(site)
    check_refusals(with_flag=True)
