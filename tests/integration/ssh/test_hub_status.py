"""What an operator sees of a hub: `moat hub status` and `moat hub audit show`."""

import json
import os
from pathlib import Path

from harness import check, has, same, test, wait_for
from sshlab import WAIT_S, Lab

AUDIT = Path("/var/lib/moat-hub/audit.log")
COMMENTS = {"ann": "ann@laptop", "bob": 'desk "2" \x1b[2J'}


class Site(Lab):
    """A hub on which two keys with comments may log in to the account tun."""

    def __init__(self, scratch):
        super().__init__(scratch, "tun", *COMMENTS)
        self.keys = {user: " ".join(self.key(user).split()[:2]) for user in COMMENTS}
        self.admit(COMMENTS)
        self.service(80, b"a")
        self.running = self.hub()

    def admit(self, comments):
        lines = "".join(f"{self.keys[user]} {comment}\n" for user, comment in comments.items())
        os.rename(self.write("keys", lines, "tun"), "/home/tun/.ssh/authorized_keys")

    def fingerprint(self, user):
        return self.sh("ssh-keygen -lf .ssh/id_ed25519.pub", user).split()[1]

    def serve(self, user, port):
        return self.start(f"ssh -vN -R {port}:localhost:80 tun@server", user).logs("forward success")

    def visit(self, user, port):
        """Leave events with this port in the audit log."""
        before = AUDIT.read_bytes().count(b'"logout"')
        self.run(f"ssh -W localhost:{port} tun@server", user)
        wait_for(lambda: AUDIT.read_bytes().count(b'"logout"') > before, WAIT_S, "the logout")

    def restart(self):
        self.running.process.terminate()
        same(self.running.ends(), 0)
        self.running = self.hub()

    def status(self):
        return json.loads(self.sh("moat hub status -w json"))


@test("the status names keys by their comments, also an absent owner after a restart, and as JSON")
def status(scratch):
    lab = Site(scratch)
    lab.serve("ann", 8001)
    lab.serve("bob", 8002)
    ann = lab.fingerprint("ann")
    text = lab.sh("moat hub status")
    has(text, f"session 1 tun {ann} from", '"ann@laptop"\nsession 2',
        f'endpoint tun/localhost:8001 {ann} virtual, served by session 1 "ann@laptop"', r'"desk \"2\" ')
    check("\x1b" not in text, "a comment can control the terminal")
    found = lab.status()
    same([(s["session"], s["key"], s["comment"]) for s in found["sessions"]],
         [(1, ann, "ann@laptop"), (2, lab.fingerprint("bob"), r'desk "2" \x1b[2J')])
    same(found["endpoints"][0], {"account": "tun", "address": "localhost:8001", "key": ann,
                                 "comment": "ann@laptop", "published": False, "sessions": [1]})

    lab.restart()
    wait_for(lambda: lab.status()["endpoints"][0]["comment"] == "ann@laptop", WAIT_S, "the comment")
    same((lab.status()["sessions"], lab.status()["endpoints"][0]["sessions"]), ([], []))
    lab.admit({**COMMENTS, "ann": "renamed"})
    wait_for(lambda: f'{ann} virtual, owner away "renamed"' in lab.sh("moat hub status"), WAIT_S, "renaming")
    same(lab.run("moat hub status -w yaml")[0], 2)


@test("audit events are selected by time and by key, and damage outside the selection is still reported")
def selected(scratch):
    lab = Site(scratch)
    lab.visit("ann", 81)
    lab.visit("bob", 82)
    lines = lab.sh("moat hub audit show").splitlines(keepends=True)
    of_ann = [line for line in lines if lab.fingerprint("ann") in line]
    check(0 < len(of_ann) < len(lines), "both keys have events")
    for key in lab.fingerprint("ann"), "/home/ann/.ssh/id_ed25519.pub", "ann@laptop":
        same(lab.sh(f"moat hub audit show --key {key}"), "".join(of_ann))
    lab.admit({"ann": "renamed"})
    same(lab.sh("moat hub audit show --key renamed"), "".join(of_ann))
    lab.admit({})
    same(lab.sh("moat hub audit show --key ann@laptop"), "".join(of_ann))
    code, out, err = lab.run("moat hub audit show --key nobody")
    same((code, out), (1, ""))
    has(err, '"nobody" is not a fingerprint')

    since = lines[len(of_ann)].split()[0]
    same(lab.sh(f"moat hub audit show --since {since}"), "".join(line for line in lines if line >= since))
    same(lab.sh("moat hub audit show --since 1d --key ann@laptop"), "".join(of_ann))
    same(lab.sh("moat hub audit show --since 9999-01-01"), "")
    for wrong in "--since 2026-02-30", "--since ''", "--key ''":
        same(lab.run(f"moat hub audit show {wrong}")[0], 2, wrong)

    AUDIT.write_bytes(AUDIT.read_bytes().replace(b"localhost:82", b"localhost:83"))
    code, _, err = lab.run("moat hub audit show --key ann@laptop")
    same(code, 1)
    has(err, "the hash chain is broken")


@test("a key whose comment is another key's fingerprint or file name is not selected with that key")
def lookalike(scratch):
    lab = Site(scratch)
    lab.visit("ann", 81)
    for key in lab.fingerprint("ann"), "/home/ann/.ssh/id_ed25519.pub":
        lab.admit({"bob": key})
        lab.visit("bob", 82)
        shown = lab.sh(f"moat hub audit show --key {key}")
        has(shown, "localhost:81")
        check(lab.fingerprint("bob") not in shown, shown)


@test("--follow prints each new event once: after a torn line, and after both kinds of log rotation")
def followed(scratch):
    lab = Site(scratch)
    lab.visit("ann", 81)
    follower = lab.start("moat hub audit show --follow --key ann@laptop").logs("localhost:81")
    lab.visit("bob", 90)
    with AUDIT.open("ab") as log:
        log.write(b"half a line")
    for port, rotate in (82, lab.restart), (83, lambda: os.truncate(AUDIT, 0)), \
            (84, lambda: (AUDIT.rename(AUDIT.with_suffix(".1")), lab.restart())):
        rotate()
        lab.visit("ann", port)
        wait_for(lambda n=port - 80: follower.log().count(" logout ") == n, WAIT_S, "the new events")
    follower.logs_exactly(4, " login ")
    check("localhost:90" not in follower.log() and "broken" not in follower.log(), follower.log())
    has(lab.sh("moat hub audit show --follow | head -n 1"), " login ")
