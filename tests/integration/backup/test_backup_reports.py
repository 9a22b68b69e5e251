"""What members do with a backup writer's reports, and what `moat doctor` and the status page make of
them. The reports are made up; test_backup_doctor.py has a real writer."""

import os
import re
import urllib.request

import pb
from backup_reports import FORGET, HOUR_MS, LIST, NOW_MS, REPORT, facts, meta_digest, overdue, reports, send
from cluster import Cluster
from diagnosis import FAST, Doctor, ctl, environment, moat
from harness import check, has, same, test, wait_for
from limits import set_limits
from status_page import Web, text_of

PATIENT = "--command-timeout=60s"


def started(scratch, *flags):
    server = scratch.server(*flags)
    server.start()
    return server


def metrics(server):
    with urllib.request.urlopen(server.url + "/metrics", timeout=60) as page:
        return page.read().decode()


@test("a member keeps a bounded number of bounded reports, also after a crash or a damaged file")
def kept(scratch):
    server = started(scratch)
    path = os.path.join(scratch.sub("data"), "moat/backup-reports")
    check("moat_server_backup" not in metrics(server), "a member without reports has backup metrics")
    send(server)
    wait_for(lambda: os.path.exists(path), 30, "the file")
    server.kill()
    server.start()
    same([report.newest_revision for report in reports(server)], [90412])
    same(list(overdue(server).values()), [0])
    send(server, newest_revision=90500, stopped=True)
    server.stop()
    server.start()
    same([report.newest_revision for report in reports(server)], [90500])
    ((name, value),) = overdue(server).items()
    same(value, 1)
    has(metrics(server), f'moat_server_backup_age_seconds{{backup="{name}"}} ')
    with server.client() as client:
        for bad in ({"target": ""}, {"error": "x" * 1025}, {"sent_ms": -1}, {"gaps": [{"first": 1}] * 9}):
            same(client.refused(client.call, REPORT, report=facts(**bad))[0], "INVALID_ARGUMENT", str(bad))
        same(client.refused(client.call, REPORT)[0], "INVALID_ARGUMENT")
        for number in range(15):
            client.call(REPORT, report=facts(target=f"s3://other/{number}"))
        has(client.refused(client.call, REPORT, report=facts(target="s3://17th"))[1], "too many backup")
        client.call(REPORT, report=facts())
        check(client.call(FORGET, id=name).found, "the backup was not found")
        client.call(REPORT, report=facts(target="s3://17th"))
    server.stop()
    with open(path, "r+b") as file:
        file.write(b"\x13")
    server.start()
    server.logs("backup.reports_ignored", "is damaged")
    same(reports(server), [])


@test("the role moat:snapshot may report, fetch the meta snapshot and hash, and moat:inspect may list")
def rights(scratch):
    server = started(scratch, "--bcrypt-cost", "4")
    for user, role in (("root", "root"), ("writer", "moat:snapshot"), ("eye", "moat:inspect")):
        for line in (f"user add {user}:pw", f"role add {role}", f"user grant-role {user} {role}"):
            ctl(server, *line.split())
    ctl(server, "auth", "enable")
    calls = {REPORT: {"report": facts()}, LIST: {}, FORGET: {}, "/moatpb.Backup/Meta": None,
             "/etcdserverpb.Maintenance/HashKV": {}}
    with server.client() as client:
        for user in ("writer", "eye"):
            token = client.call("/etcdserverpb.Auth/Authenticate", name=user, password="pw").token
            for path, fields in calls.items():
                request = pb.METHODS[path][0].encode(**fields) if fields else b""
                call = client.channel.unary_stream(path)(request, timeout=60, metadata=[("token", token)])
                if (path == LIST) == (user == "eye"):
                    check(list(call), user, "got no response from", path)
                else:
                    same(client.refused(list, call)[0], "PERMISSION_DENIED", f"{user} {path}")
    writer = Doctor(scratch, "--endpoints", server.url, "--user", "writer:pw", PATIENT)
    writer.findings()
    same(writer.report["backups"], [])
    has(writer.not_checked(), "backups: this needs the role root or moat:inspect")
    has(Doctor(scratch, "--endpoints", server.url, "--user", "eye:pw", PATIENT).run()[1], "Backup s3://acme")
    forget = ["backup", "forget", "s3://acme/etcd", "--endpoints", server.url, "--user"]
    has(moat(*forget, "eye:pw", status=1, env=environment(scratch)), "moat:snapshot")
    has(moat(*forget, "writer:pw", env=environment(scratch)), "from 1 member.")


@test("the meta snapshot's digest is the same on all members, and changes with everything but keys")
def digest(scratch):
    cluster = Cluster(scratch, 3, *FAST, "--enable-v2", "--bcrypt-cost", "4").start()
    leader = cluster.leader()
    client = cluster.client(leader)
    v2_put = urllib.request.Request(leader.url + "/v2/keys/a", b"value=1", method="PUT")
    wait_for(lambda: client.call("/moatpb.Limits/Get").level >= 4, 30, "feature level 4")
    seen = [meta_digest(client)]
    for change in (
        lambda: ctl(leader, "user", "add", "ann:pw"),
        lambda: ctl(leader, "role", "add", "app"),
        lambda: ctl(leader, "lease", "grant", "9000"),
        lambda: set_limits(client.call, default={"keys": 10}),
        lambda: urllib.request.urlopen(v2_put, timeout=60).close(),
    ):
        change()
        check(meta_digest(client) not in seen, "change", len(seen), "left the digest as it was")
        seen.append(meta_digest(client))
    client.compact(client.put(b"a", b"1").header.revision, physical=True)
    cluster.caught_up(*cluster.members)
    same({meta_digest(cluster.client(member)) for member in cluster.members}, {seen[-1]})


FAULTS = [
    ({"confirmed_ms": NOW_MS - HOUR_MS, "error": "SlowDown"}, "backup-stale", "60 min old .*SlowDown"),
    ({"confirmed_ms": 0}, "backup-stale", "no revision has been confirmed"),
    ({"error": "403 AccessDenied"}, "backup-failing", "403 AccessDenied"),
    ({"stopped": True}, "backup-writer-down", "the writer on backup-1 stopped"),
    ({"base_ms": NOW_MS - 72 * HOUR_MS}, "backup-base-old", "3 days old"),
    ({"gaps": [{"first": 70, "last": 99}], "gaps_total": 2}, "backup-gap", "2 gaps .*revisions 70 to 99"),
    ({"drill_passed": False, "drill_error": "bad hash"}, "backup-drill-failed", "9 h ago: bad hash"),
    ({"drill_ms": NOW_MS - 72 * HOUR_MS}, "backup-drill-overdue", "3 days ago"),
    ({"drill_ms": 0, "started_ms": NOW_MS - 72 * HOUR_MS}, "backup-drill-overdue", "no drill has ever"),
    ({"untested_ms": NOW_MS - 72 * HOUR_MS}, "backup-drill-overdue", "earlier timeline; .* began 3 days ago"),
]


@test("the doctor shows a backup's age, gaps and drill, finds each fault, and only hints without a backup")
def findings(scratch):
    server = started(scratch)
    doctor = Doctor(scratch, "--endpoints", server.url, PATIENT)
    same(doctor.findings(), {})
    has(doctor.not_checked(), "no backup writer has reported", "moat backup init")
    once = {"every_ms": 0, "stopped": True, "confirmed_ms": NOW_MS - HOUR_MS}
    for healthy in ({"drill_ms": 0}, once, {"untested_ms": NOW_MS - 8 * HOUR_MS}, {}):
        send(server, **healthy)
        same(doctor.findings(), {}, str(healthy))
    (backup,) = doctor.report["backups"]
    check(4 <= backup["age_seconds"] < 120 and backup["drill_passed"] and backup["gaps"] == [], backup)
    line = r"Backup s3://acme/etcd: revisions 1 to 90412, age \d+ s, no gaps. Last drill: 9 h ago, passed"
    check(re.search(line + r" \(reported by the writer, not verified\)", doctor.run()[1]), doctor.run()[1])
    for changes, wanted, cause in FAULTS:
        send(server, **changes)
        found = doctor.findings()
        same(list(found), [wanted], str(changes))
        check(re.search(cause, found[wanted][0]["cause"]), found)


@test("the newest report of any member counts, and the suggested command removes it from all members")
def forgetting(scratch):
    cluster = Cluster(scratch, 3, *FAST).start()
    first, second, third = cluster.members
    doctor = Doctor(scratch, "--endpoints", first.url, PATIENT)
    target = "file:///it's $(here)"
    send(first, target=target, stopped=True)
    received_ms = reports(first)[0].received_ms
    wait_for(lambda: cluster.client(first).call(LIST).now_ms > received_ms + 2000, 30, "an older report")
    send(second, target=target)
    doctor.finds()
    for member in cluster.members:
        send(member, target=target, stopped=True)
    restart, _, command = doctor.finds("backup-writer-down")["fix"].partition("no longer needed: ")
    has(restart, "ssh root@backup-1 systemctl restart moat-backup  #")
    flags = ["--endpoints", first.url]
    misspelt = moat("backup", "forget", "s3://typo", *flags, status=1, env=doctor.environment)
    has(misspelt, "no member has a report for s3://typo", target)
    third.stop()
    partly = moat("backup", "forget", target, *flags, status=1, env=doctor.environment)
    has(partly, "from 2 members", "member m3 may still have the report")
    cluster.start_member(third)
    has(doctor.paste({"fix": command}), "from 1 member.")
    same([reports(member) for member in cluster.members], [[], [], []])


@test("a backup keeps its one report when its writer moves, cannot read the marker, or finds a new marker")
def identity(scratch):
    server = started(scratch)
    send(server, marker_id=1, writer_id=10)
    first = overdue(server)
    for marker_id, writer_id in ((1, 11), (0, 11), (0, 12), (1, 12)):
        send(server, marker_id=marker_id, writer_id=writer_id)
    same(overdue(server), first)
    send(server, marker_id=2, writer_id=12)
    send(server, marker_id=0, writer_id=13)
    send(server, marker_id=0, writer_id=14)
    same([(report.marker_id, report.writer_id) for report in reports(server)], [(2, 12), (0, 13), (0, 14)])
    # A writer that has ended without reading the marker is replaced, as when its pod was replaced.
    send(server, marker_id=0, writer_id=13, stopped=True)
    send(server, marker_id=2, writer_id=15)
    same([(report.marker_id, report.writer_id) for report in reports(server)], [(0, 14), (2, 15)])


@test("the status page follows the reports, and their texts stay text there and in a terminal")
def status_page(scratch):
    server = started(scratch)
    send(server)
    hostile = "<script>\x1b[2J\n$(id)"
    send(server, target=hostile, host=hostile, error=hostile, drill_error=hostile, drill_passed=False,
         stopped=True, gaps=[{"first": 1200, "last": 1299}])
    web = Web(scratch, "--endpoints", server.url)
    shown = web.shows("backups", r"s3://acme/etcd Writer on backup-1 \. Age \d+ s Revisions 1 to 90,412",
                      "Gaps None Last drill Passed 9 hours ago Reported by the writer, not verified",
                      "is down", "1,200 to 1,299", "Failed 9")
    has(text_of(shown), "the last drill failed 9 h ago", "Found 2 errors")
    printed = Doctor(scratch, "--endpoints", server.url, PATIENT).run()[1]
    check("<script" not in shown and "\x1b" not in shown + printed and "\n$(id)" not in printed, printed)
    has(printed, r"ssh 'root@<script>\x1b[2J\n$(id)' systemctl")
    with server.client() as client:
        for name in overdue(server):
            client.call(FORGET, id=name)
    check("drill failed" not in web.shows("backups", "No backup writer has reported"), "a finding remains")
