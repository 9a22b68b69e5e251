"""Takes the pictures of the status page: three members under a light load, with an access file and a backup.

    /usr/bin/python3 tests/clients/status_picture.py docs/status-page.png docs/status-summary.png
    pngquant --nofs --strip --force --ext .png docs/status-*.png

Needs root, Chromium and Debian's fonts-inter. It takes ten minutes, which the charts need to fill."""

import os
import random
import re
import sys
import threading
import time
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / "integration/lib"))
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

# pylint: disable=wrong-import-position
import browser
import buckets
import grpc
import runner
from harness import Client, knob, test
from hosts import Site
from invited import form, tokens_in

MEMBERS = ("etcd-a", "etcd-b", "etcd-c")
PICTURE, SUMMARY = map(os.path.abspath, sys.argv[1:])
LOAD_S = knob("MOAT_LOAD_S", 615)
ACCESS = """users:
  root: {may: [root]}
  admin: {may: [root]}
  backup: {read: ['*'], may: [snapshot]}
  kubernetes: {write: ['/registry/*'], limits: {bytes: 1G}}
  patroni: {write: ['/service/pg/*'], limits: {bytes: 10M, writes: 50/s}}
  monitor:
    read: ['/service/*']
    ssh: {account: etcd, key: monitor.pub, reach: ['localhost:2379']}
"""
# The user, the prefix, the number of keys, the size of a value, and the writes and reads per second.
LOADS = [
    ("kubernetes", b"/registry/leases/", 50, 500, 11, 6),
    ("kubernetes", b"/registry/pods/default/", 1500, 2200, 5, 11),
    ("patroni", b"/service/pg/members/", 210, 1600, 3, 3),
    ("monitor", b"/service/pg/members/", 210, 0, 0, 2),
]
FONTS = """<fontconfig><cachedir prefix="xdg">fontconfig</cachedir><dir>/usr/share/fonts</dir>
<alias binding="same"><family>system-ui</family><prefer><family>Inter</family></prefer></alias>
<alias binding="same"><family>sans-serif</family><prefer><family>Inter</family></prefer></alias>
<alias binding="same"><family>monospace</family><prefer><family>DejaVu Sans Mono</family></prefer></alias>
</fontconfig>"""


def enrol(site, user):
    """Return the command that joins as this user."""
    (token,) = tokens_in(site.sh(MEMBERS[0], f"moat invite --no-wait --user {user}"))
    return f"moat join {token}"


def connect(site, user):
    site.lab.sh(enrol(site, user), MOAT_CLIENT_DIR=f"/home/root/client-{user}")
    files = [Path(f"/home/root/client-{user}/{name}.pem").read_bytes() for name in ("servers", "key", "cert")]
    client = Client("10.0.0.1:2379")
    client.channel = grpc.secure_channel("10.0.0.1:2379", grpc.ssl_channel_credentials(*files),
                                         [("grpc.enable_http_proxy", 0)])
    return client


def start_backup(scratch, site):
    """The writer runs on the admin host, under another host name."""
    lab = site.lab
    own = {"MOAT_CLIENT_DIR": "/home/root/client-backup", "AWS_ACCESS_KEY_ID": buckets.KEY_ID,
           "AWS_SECRET_ACCESS_KEY": buckets.SECRET}
    lab.sh(enrol(site, "backup"), **own)
    bucket = buckets.Mock(scratch)
    lab.sh(f"moat backup init s3://{buckets.BUCKET}/etcd --s3-endpoint {bucket.endpoint}", **own)
    lab.start("unshare --uts sh -c 'hostname backup-1 && exec moat backup run'", **own).logs("base_stored")
    lab.sh("moat backup drill --key restore.key", **own)


def apply_load(clients, done):
    while not done.wait(0.045):
        for user, prefix, keys, size, writes, reads in LOADS:
            key = prefix + b"%d" % random.randrange(keys)
            if random.random() < writes / 20:
                clients[user].put(key, os.urandom(size))
            if random.random() < reads / 20:
                clients[user].range(key)


@test("the picture")
def picture(scratch):
    site = Site(scratch, *MEMBERS)
    lab = site.lab
    form(site, *MEMBERS)
    lab.sh(enrol(site, "admin --root"))
    lab.write("/home/root/access.yaml", ACCESS)
    lab.sh("ssh-keygen -q -t ed25519 -N '' -C monitor -f monitor && moat access apply access.yaml")
    clients = {user: connect(site, user) for user in ("kubernetes", "patroni", "monitor")}
    for user, prefix, keys, size, writes, _ in LOADS:
        for number in range(keys if writes else 0):
            clients[user].put(prefix + b"%d" % number, os.urandom(size))
    start_backup(scratch, site)
    web = lab.start("moat ctl web --access access.yaml").logs("Press Ctrl-C")
    browser.FONTS = FONTS
    done = threading.Event()
    load = threading.Thread(target=apply_load, args=(clients, done), daemon=True)
    load.start()
    time.sleep(LOAD_S)
    # On a busy machine, the picture takes longer than the page waits between reloads.
    page = lab.sh("curl -sS --noproxy '*' " + re.findall(r"http://\S+", web.log())[0])
    still = Path(scratch.sub("page.html"))
    still.write_text(re.sub("<meta http-equiv=refresh[^>]*>| class=live", "", page), "utf-8")
    with browser.Browser(scratch) as tab:
        tab.open(still.as_uri())
        tab.screenshot(PICTURE, (1180, 800), "light", 1.5, reloads=False)
        charts_end = tab.value("document.querySelector('figure:last-of-type').getBoundingClientRect().bottom")
        tab.screen((1180, int(charts_end) + 12), "light", 1.5)
        tab.picture(SUMMARY)
    done.set()
    load.join()


runner.TEST_S_MAX += LOAD_S
runner.isolate()
sys.exit(runner.run_tests(lambda _: True))
