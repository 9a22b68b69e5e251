"""Enrolled keys, guests and unused tokens in who-can, graph, check, doctor, probe and the audit log."""

import base64
import hashlib
import json
import re
from pathlib import Path

from harness import check, has, same, test
from sshlab import HOST_KEY, Lab

STATE = "/var/lib/moat-hub"
TUNNELS = ".config/moat/tunnels"


def public_key(name):
    """Return a public key that no client has, and its fingerprint."""
    blob = b"\0\0\0\x0bssh-ed25519\0\0\0\x20" + hashlib.sha256(name.encode()).digest()
    digest = base64.b64encode(hashlib.sha256(blob).digest()).decode().rstrip("=")
    return "ssh-ed25519 " + base64.b64encode(blob).decode(), "SHA256:" + digest


def record(name, kind="key", **fields):
    return {"name": name, kind: public_key(name)[0], **fields}


class Site(Lab):
    """Root runs the hub, and ann runs the devices."""

    def __init__(self, scratch):
        super().__init__(scratch, "moat-tunnel", "ann")

    def invite(self, terms, user="root"):
        return json.loads(self.sh(f"moat hub invite {terms} -w json", user))["token"]

    def records(self, *records):
        lines = "".join(json.dumps(r) + "\n" for r in records)
        self.write(STATE + "/enrolled/moat-tunnel", "moat hub enrolments 1\n" + lines)

    def who_can(self, question, user="root"):
        answer = json.loads(self.sh(f"moat access who-can '{question}' -w json", user))
        users = {u["user"]: u for u in answer["users"]}
        same(len(users), len(answer["users"]), "each key is listed once")
        return users

    def probe(self, name, url=""):
        """Return the forwards that a joined tunnel's key may use."""
        others = "--reach 22 --reach 80 --reach 8001 --reach 5900 --listen 8002"
        report = json.loads(self.sh(f"moat probe {url} -F {TUNNELS}/{name}.conf {others} -w json", "ann"))
        return {f"{f['action']} {f.get('target')}" for f in report["findings"]
                if f["verdict"] == "allowed" and f["action"] not in ("login", "session")}


@test("the reports and the probe show a tenant and its visitors, by name and by port")
def tenant(scratch):
    lab = Site(scratch)
    lab.authorize("moat-tunnel", public_key("a")[0] + " written", 'permitopen="localhost:8001"')
    lab.hub()
    lab.service(80, b"web")
    lab.start(f"moat join {lab.invite('web --listen 8001 --publish')} --to 80", "ann")
    lab.start(f"moat join {lab.invite('ops --reach web')} --listen 9000", "ann")
    lab.invite("later --reach web")
    lab.invite("other --listen 8002")
    same(lab.reaches(9000), b"web")
    for target in ("web", "localhost:8001"):
        same({name: u["unused_token"] for name, u in lab.who_can("reach " + target).items()},
             {"written": False, "web": False, "ops": False, "later": True})
        has(lab.sh(f"moat access who-can reach {target}"), "every local user,", "later (unused token)")
    answer = json.loads(lab.sh("moat access who-can reach web -w json"))
    check(answer["everybody"] and "every local user" in answer["without_key"], answer)
    check("every" not in lab.sh("moat access who-can reach other"), "the endpoint is virtual")
    same(set(lab.who_can("listen 8002")), {"other"}, "the invitation reserves the port")
    same(set(lab.who_can("listen 8003")), {"written"})
    for question, message in (("reach wbe", "no device named"), ("reach *:80", "wildcard")):
        status, _, err = lab.run(f"moat access who-can '{question}'")
        check(status == 2 and message in err, status, err)
    has(lab.run("moat access who-can reach web", "ann")[2], "the answer omits a hub")
    has(lab.run("moat hub invite --list", "ann")[2], "  sudo moat hub invite --list")

    has(lab.sh("moat hub who-can reach web 2>&1"), " ops ", "every local user")
    same([lab.run(f"moat hub explain {name} web")[0] for name in ("ops", "later", "other")], [0, 0, 1])
    same(lab.sh("moat hub connect web"), "web")
    has(lab.sh("moat hub audit show --key ops"), "invite", "enrol", "login")
    has(lab.sh("moat hub check"), "5 keys, 0 errors, 0 warnings")
    same(lab.probe("web"), {"listen localhost:8001", "reach localhost:8001"})
    same(lab.probe("ops"), {"reach localhost:8001"})
    has(lab.run("moat probe -F /dev/null")[2], "add the server's URL")


@test("a guest appears at both hubs, and reaches only the shared port")
def guest(scratch):
    lab = Site(scratch)
    lab.hub()
    lab.service(5900, b"desk")
    lab.sh(f"moat join {lab.invite('desk --share')}", "ann")
    share = lab.start("moat share 5900 --with laptop", "ann").logs("moat2.")
    token = re.search(r"moat2\.\S+", share.log())[0]
    lab.start(f"moat join {token} --listen 9000", "ann")
    same(lab.reaches(9000), b"desk")
    same({name: u["inviter"] for name, u in lab.who_can("reach desk").items()},
         {"desk": "", "desk/laptop": "desk"})
    has(lab.sh("moat access who-can reach desk"), "guest of desk")
    for user in ("root", "ann"):
        same(set(lab.who_can("reach 5900", user)), {"laptop"})
        has(lab.sh("moat doctor", user), "No problems found")
    endpoint = json.loads(lab.sh("moat hub status -w json"))["endpoints"][0]["address"]
    same(lab.probe("desk"), {"listen " + endpoint})
    same(lab.probe("laptop", "ssh://hub.jump"), {"reach " + endpoint})
    same(lab.probe("laptop"), {"reach localhost:5900"})
    lab.sh("moat share --revoke laptop", "ann")
    events = lab.sh("moat hub audit show --key desk/laptop")
    has(events, "invite", "enrol", "revoke")
    check(" start" not in events, "an event without a key is selected", events)


@test("who-can asks hubs that were started with -f, also two with one file")
def other_hubs(scratch):
    lab = Site(scratch)
    lab.sh("moat hub keygen key", "ann")
    lab.write("my.conf", "HostKey /home/ann/key\nPidFile none\n", "ann")
    lab.write("keys", f'permitopen="db:1" {public_key("a")[0]} second\n', "ann")
    for options in ("-p 2201", "-p 2202 -o AuthorizedKeysFile=keys"):
        lab.start(f"moat hub -De -f my.conf {options}", "ann").logs("Server listening")
    lab.invite("first --reach db:1 -f my.conf", "ann")
    for user in ("root", "ann"):
        same(set(lab.who_can("reach db:1", user)), {"first", "second"})
    for words in ("invite --list", "invite next --reach db:1"):
        status, _, err = lab.run("moat hub " + words, "ann")
        same(status, 1, words)
        lab.sh(re.search(r"^  (moat .*my.conf.state/control.*)$", err, re.M)[1], "ann")


@test("doctor asks the tunnels that run in the foreground of join")
def foreground(scratch):
    lab = Site(scratch)
    hub = lab.hub()
    for user, port in (("ann", 9000), ("root", 9001)):
        lab.start(f"moat join {lab.invite(user + ' --reach 80')} --listen {port}", user).logs("now leads")
    same(lab.sh("moat doctor -w json").count("the running tunnel at"), 2)
    hub.kill()
    for user, count in (("ann", 1), ("root", 2)):
        status, out, _ = lab.run("moat doctor -w json", user)
        same((status, out.count("tunnel-unhealthy"), "no-cluster" in out), (1, count, False), out)


@test("a stopped default hub is surveyed with its own files, and expiry is no fault")
def stopped(scratch):
    lab = Site(scratch)
    lab.config(["DisableForwarding yes"])
    lab.records(record("web", listen=8001), record("db", listen=8002),
                record("gone", "token", listen=8003, expires=1), record("ops", reach=["web", "gone"]),
                record("ended", reach=["web"], until=1), record("late", "token", reach=["web"], expires=1))
    lab.write(STATE + "/hub.conf", f"HostKey {HOST_KEY}\n")
    same(set(lab.who_can("reach web")), {"web", "ops"})
    same(lab.sh("moat hub check"), "3 keys, 0 errors, 0 warnings\n")
    check("real service" not in lab.sh("moat hub graph"), "a visitor reaches only the device")
    Path(STATE, "hub.conf").unlink()
    lab.write("/etc/moat/hub.conf", f"HostKey {HOST_KEY}\n")
    for port, visits in (("8001", 1), ("*", 1), ("8009", 0)):
        grant = {"endpoint": f"moat-tunnel/localhost:{port}", "to": "key:" + public_key("db")[1]}
        lab.write("/etc/moat/hub-policy.yaml", json.dumps({"grants": [grant, grant]}))
        same(re.search(r"8001 .*\n(  <-.*\n)*", lab.sh("moat hub graph"))[0].count(" db "), visits)


@test("check and doctor fail if a hub with generated files has enrolled keys")
def generated(scratch):
    lab = Site(scratch)
    lab.write("app.pub", public_key("app")[0] + "\n")
    lab.write("access.yaml", "users:\n  app:\n    ssh: {account: ann, key: app.pub, reach: ['db:1']}\n")
    lab.sh("moat access ssh access.yaml --for hub --out /etc/generated")
    lab.hub("Include /etc/generated/*conf*")
    lab.sh("moat hub check")
    lab.records(record("web", listen=8001))
    for command in ("moat hub check", "moat doctor"):
        status, out, _ = lab.run(command)
        check(status == 1 and "moat hub revoke web" in out, command, status, out)


@test("the graph of a fleet has exactly the invited connections")
def fleet(scratch):
    lab = Site(scratch)
    lab.config([])
    size = 1500
    lab.records(*(record(f"d{i}", listen=10000 + i, reach=[f"d{(i + 1) % size}"]) for i in range(size)))
    graph = re.findall(r"for (d\d+)\)\n((?:  <-.*\n)*)", lab.sh("moat hub graph"))
    same({owner: sorted(re.findall(r" (d\d+) ", lines)) for owner, lines in graph},
         {f"d{i}": sorted([f"d{i}", f"d{(i - 1) % size}"]) for i in range(size)})
