"""`moat access test` and `moat access who-can`, as their user sees them."""

import base64
import json
import os
import re
import shutil

from admin_users import start
from etcd import Ctl, Etcd
from harness import MOAT, check, free_port, has, plain_environment, run, same, test

EXAMPLE = """\
users:
  root:    {may: [root]}
  patroni: {write: ['/service/pg/*'], limits: {bytes: 10M, writes: 50/s}, audit: true}
  monitor: {read: ['/service/*'], ssh: {account: etcd, key: keys/monitor.pub, reach: ['localhost:2379']}}
  backup:  {read: ['*'], may: [snapshot]}
hub: {reserve: ['localhost:2379']}
tests:
  - {user: patroni, can: 'write /service/pg/leader'}
  - {user: monitor, cannot: 'write *'}
  - {only: [root, backup, patroni], can: 'read /service/pg/secret/*'}
"""
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIDm5R0VZ0dbTqGQ3xNXz8U8cP0xw1m6uJt0o8vXy2kQe monitor\n"
MANUAL = os.path.join(os.path.dirname(__file__), "../../../man/moat-access.yaml.5.md")


def access(scratch, text, *words, **options):
    """Run the command next to access.yaml. Returns the exit status, the output and the errors."""
    directory = scratch.sub("repository")
    shutil.rmtree(directory, ignore_errors=True)
    os.makedirs(directory + "/keys")
    for name, contents in (("access.yaml", text), ("keys/monitor.pub", KEY)):
        with open(os.path.join(directory, name), "w", encoding="utf-8") as file:
            file.write(contents)
    status, out, err = run([MOAT, "access", *words], cwd=directory, env=plain_environment(), **options)
    return status, out.decode(), err.decode()


def rows(output):
    """The cells of a table."""
    return [re.split("  +", line) for line in output.splitlines()]


@test("a failed access test names a counterexample and the line that allows it")
def counterexample(scratch):
    same(access(scratch, EXAMPLE, "test", "access.yaml"),
         (1, 'access.yaml:10: monitor can read "/service/pg/secret/", '
          "allowed by line 4 (read: /service/*)\n", ""))
    status, out, _ = access(scratch, EXAMPLE, "test", "access.yaml", "-w", "json")
    report = json.loads(out)
    del report["failures"][0]["message"]
    same((status, report), (1, {"file": "access.yaml", "users": 4, "tests": 3, "failed": 1, "failures": [
        {"line": 10, "test": "only", "user": "monitor", "question": "read /service/pg/secret/*",
         "key": "/service/pg/secret/", "allowed_by": {"line": 4, "rule": "read: /service/*"}}]}))
    fixed = EXAMPLE.replace("'/service/*'", "'/service/pg/leader'")
    same(access(scratch, "", "test", "-", input=fixed.encode()),
         (0, "standard input: 3 tests passed for 4 users\n", ""))


@test("each kind of access test can fail, and says why")
def kinds(scratch):
    text = EXAMPLE.replace("read: ['*'], ", "").replace("only: [root, backup,", "only: [root, monitor,") + (
        "  - {user: patroni, can: 'write /service/*'}\n"
        "  - {only: root, can: [snapshot, compact]}\n"
        "  - {only: root, can: 'reach localhost:2379'}\n"
        "  - {fits: 1G}\n")
    status, out, _ = access(scratch, text, "test", "access.yaml")
    same(status, 1)
    wanted = ['10: backup can read "/service/pg/secret/" through a snapshot, allowed by line 5 (may: snap',
              '11: patroni cannot write "/service/"', "12: backup can take a snapshot, allowed by line 5",
              "13: monitor can reach localhost:2379, allowed by line 4",
              "14: backup can fill the quota with leases", "14: monitor can fill the quota with leases",
              "14: patroni can fill any quota", "14: nothing compacts"]
    same(len(out.splitlines()), len(wanted), out)
    for line, part in zip(out.splitlines(), wanted):
        has(line, "access.yaml:" + part)


@test("an access file or a command line that cannot be used has exit status 2")
def bad_input(scratch):
    for text, words, cause in (
            (EXAMPLE.replace("write:", "wirte:"), ["test", "access.yaml"], "access.yaml:3:13: unknown key"),
            (EXAMPLE.replace("reserve", "reserv"), ["test", "access.yaml"], 'did you mean "reserve"?'),
            ("", ["who-can", "root", "access.yaml"], "the file is empty"),
            ("", ["test", "missing.yaml"], "No such file"),
            ("", ["test", "keys"], "Is a directory"),
            ("", ["test"], "expected one access file"),
            (EXAMPLE, ["test", "access.yaml", "-w", "xml"], "expected json or simple"),
            (EXAMPLE, ["who-can", "wirte /x", "access.yaml"], 'did you mean "write"'),
            (EXAMPLE, ["who-can", "reach localhost:1"], "name the access file")):
        status, out, err = access(scratch, text, *words)
        same((status, out), (2, ""), words)
        has(err, cause)


@test("names and keys stay text in the reports of access test and who-can")
def strangers_text(scratch):
    text = ('users: {"a\\e[2J\\nb": {write: {key: {hex: 1bff}}}, root: {may: root}}\n'
            "tests: [{only: root, can: 'write *'}]\n")
    for words in (["test"], ["who-can", "write *"], ["who-can", 'write "\\x1b\\xff"']):
        out = access(scratch, text, *words, "access.yaml")[1]
        has(out, '"a\\x1b[2J\\nb"', '"\\x1b\\xff"')
        check("\x1b" not in out, out)
    failure = json.loads(access(scratch, text, "test", "access.yaml", "-w", "json")[1])["failures"][0]
    same((failure["user"], base64.b64decode(failure["key_base64"])), ("a\x1b[2J\nb", b"\x1b\xff"))


@test("who-can lists each user's part of a right, and all lines that allow it")
def who_can_file(scratch):
    text = EXAMPLE.replace("{write: [", "{read: /service/a, write: [")
    for words in (["read /service/*", "access.yaml"], ["access.yaml", "read /service/*"],
                  ["read", "/service/*", "access.yaml"]):
        status, out, _ = access(scratch, text, "who-can", *words)
        same((status, rows(out)), (0, [
            ["backup", "/service/*", "allowed by line 5 (read: *)"],
            ["monitor", "/service/*", "allowed by line 4 (read: /service/*)"],
            ["patroni", "/service/a, /service/pg/*",
             "allowed by line 3 (read: /service/a), line 3 (write: /service/pg/*)"],
            ["root", "/service/*", "allowed by line 2 (may: root)"]]))
    report = json.loads(access(scratch, text, "who-can", "write /service/*", "access.yaml", "-w=json")[1])
    same([(user["user"], user["all"]) for user in report["users"]], [("patroni", False), ("root", True)])
    has(access(scratch, text, "who-can", "reach localhost:2379", "access.yaml")[1], "monitor ")
    has(access(scratch, text, "who-can", "reach localhost:22", "access.yaml")[1], "no user is allowed")


@test("who-can reads a cluster, names roles, and says if authentication is disabled")
def who_can_cluster(scratch):
    server, _ = start(scratch, {"ann": [], "bob": ["snapshot"]})
    flags = ["--endpoints", server.address, "--user", "root:root-pw"]
    status, out, _ = access(scratch, "", "who-can", "read /ann/x", *flags)
    same((status, rows(out)), (0, [["ann", "/ann/x", "allowed by the role ann (write: /ann/*)"],
                                   ["bob", "/ann/x through a snapshot",
                                    "allowed by the role moat:snapshot (may: snapshot)"],
                                   ["root", "/ann/x", "allowed by the role root (may: root)"]]))
    same(access(scratch, "", "who-can", "root", *flags[:2], "--user", "ann:ann-pw")[0], 2)
    same(run([MOAT, "ctl", *flags, "auth", "disable"], env=plain_environment())[0], 0)
    has(access(scratch, "", "who-can", "write /x", *flags[:2])[1], "everybody: authentication is disabled")


@test("who-can knows that the reserved roles allow nothing on etcd")
def who_can_etcd(scratch):
    etcd = Etcd(scratch, "3.4", "data", f"http://127.0.0.1:{free_port()}")
    etcd.start()
    for line in ("user add ann:pw", "role add moat:snapshot", "user grant-role ann moat:snapshot",
                 "role grant-permission moat:snapshot read /a /c"):
        Ctl(etcd.url)(*line.split())
    for question, users in (("snapshot", []), ("read /b", ["ann"]), ("read /c", [])):
        out = access(scratch, "", "who-can", question, "--endpoints", etcd.url, "-w", "json")[1]
        same([user["user"] for user in json.loads(out)["users"]], users, question)


@test("the access files in the manual are valid, and their tests pass")
def manual(scratch):
    with open(MANUAL, encoding="utf-8") as file:
        examples = [text for text in re.split("```.*\n", file.read())[1::2] if "users:" in text]
    check(len(examples) >= 3, examples)
    for text in examples:
        if ".pub" not in text:
            status, _, err = access(scratch, text, "test", "access.yaml")
            same((status, err), (0, ""), text)
