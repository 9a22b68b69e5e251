"""A member's file of backup reports in its first format. backup-reports-1 is never written again."""

import os
import shutil
from pathlib import Path

from backup_reports import reports
from diagnosis import Doctor
from harness import same, test

SAMPLE = Path(__file__).parent / "backup-reports-1"


@test("the first format of the backup reports is read, and its silent writer is noticed")
def first_format(scratch):
    server = scratch.server()
    server.start()
    server.stop()
    shutil.copy(SAMPLE, os.path.join(scratch.sub("data"), "moat/backup-reports"))
    server.start()
    (report,) = reports(server)
    same((report.target, report.newest_revision, report.gaps[0].last), ("s3://acme/etcd", 90412, 99))
    doctor = Doctor(scratch, "--endpoints", server.url)
    doctor.finds("backup-writer-down", "backup-gap", "backup-drill-overdue")
