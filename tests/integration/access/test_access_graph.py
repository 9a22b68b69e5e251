"""`moat access graph`, and the same graph on the status page."""

import base64
import json
from pathlib import Path
from xml.etree import ElementTree

from cluster import Cluster
from diagnosis import Etcd34
from harness import MOAT, check, has, run, same, test
from status_page import Web, text_of

SVG = "{http://www.w3.org/2000/svg}"
KEY = "ssh-ed25519 " + base64.b64encode(b"\0\0\0\x0bssh-ed25519\0\0\0\x20" + bytes(range(32))).decode()
FILE = f"""users:
  root: {{may: [root]}}
  backup: {{may: [snapshot]}}
  monitor:
    read: ['/service/*']
    ssh: {{account: etcd, key: {KEY}, reach: ['localhost:2379'], listen: [22, 8001]}}
hub: {{reserve: 22, grants: {{endpoint: 'db:5432', to: 'account:etcd'}}}}
"""
HOSTILE = "</text><script>alert(1)</script>&\x1b[2J\n\u202e"


def moat(*words, text=""):
    status, out, err = run([MOAT, *words], input=text.encode())
    same(status, 0, err.decode())
    return out.decode()


def texts(svg, tag):
    return [element.text for element in ElementTree.fromstring(svg).iter(SVG + tag)]


def add_users(url, name="app"):
    for words in (
        ["user", "add", "root:pw"],
        ["user", "grant-role", "root", "root"],
        ["user", "add", name, "--new-user-password=pw"],
        ["role", "add", "writer"],
        ["role", "grant-permission", "writer", "readwrite", "--prefix", "/app/"],
        ["user", "grant-role", name, "writer"],
    ):
        moat("ctl", "--endpoints", url, *words)


@test("the graph of a file has SSH keys, endpoints and prefixes, as text, JSON and SVG")
def of_file(_):
    text = moat("access", "graph", "-", text=FILE)
    has(text, "in account etcd\n    -> reach      localhost:2379  (line 6)\n    -> listen     localhost:8001")
    has(text, "-> reach      db:5432  (line 7)", "-> read       /service/*  (line 5)", "snapshot: reads")
    check("localhost:22 " not in text, "a reserved address is in", text)
    has(moat("access", "who-can", "reach *", "-", text=FILE), "monitor  some, such as localhost:2379")
    monitor = json.loads(moat("access", "graph", "-", "-w", "json", text=FILE))["users"][1]
    right = {"action": "read", "target": "/service/*", "key": "L3NlcnZpY2Uv", "range_end": "L3NlcnZpY2Uw"}
    same((monitor["name"], monitor["rights"]), ("monitor", [{**right, "line": 5}]))
    same([r["target"] for r in monitor["ssh_keys"][0]["rights"]][::2], ["localhost:2379", "db:5432"])
    shown = texts(moat("access", "graph", "-", "--svg", text=FILE), "text")
    check({"monitor", "SSH key in account etcd", "localhost:2379", "/service/*"} <= set(shown), shown)


@test("names stay text, and hundreds of users with long names give a short picture")
def large(_):
    users = {f"{'n' * 200}{i:03}": {"read": "/shared/*"} for i in range(500)}
    users[HOSTILE] = {"write": [{"prefix": f"{HOSTILE}{'k' * 300}{i}/"} for i in range(100)]}
    file = json.dumps({"users": users})
    check(moat("access", "graph", "-", text=file).replace("\n", "").isprintable(), "control characters")
    svg = moat("access", "graph", "-", "--svg", text=file)
    root = ElementTree.fromstring(svg)
    same({e.tag[len(SVG):] for e in root.iter()}, {"svg", "rect", "text", "line", "g", "title", "path"})
    check(int(root.get("height")) < 1000 and max(map(len, texts(svg, "text"))) < 50, svg[:300])
    has("\n".join(texts(svg, "text")), "and 497 more users", "89 more rights", 'kk7/"*')
    has("\n".join(texts(svg, "title")), "n499", "kk99/", "<script>alert(1)</script>&\\x1b[2J\\n")


@test("the graph of a cluster names roles, says if authentication is disabled, and needs root")
def of_cluster(scratch):
    server = scratch.server("--bcrypt-cost=4")
    server.start()
    graph = ["access", "graph", "--endpoints", server.url]
    add_users(server.url)
    has(moat(*graph), "Authentication is disabled")
    has(moat(*graph, "--svg"), "authentication is disabled")
    moat("ctl", "--endpoints", server.url, "auth", "enable")
    text = moat(*graph, "--user", "root:pw")
    check(text.startswith("app\n  certificate or password -> client API\n    -> write      /app/*"), text)
    has(text, "(role writer)")
    status, out, err = run([MOAT, *graph, "--user", "app:pw"])
    same((status, out), (2, b""), err.decode())


@test("the status page follows users and roles, adds the SSH keys of a file, and hides both from others",
      tier="ci")
def page(scratch):
    server = scratch.server("--bcrypt-cost=4")
    server.start()
    path = Path(scratch.sub("access.yaml"))
    path.write_text(FILE, "utf-8")
    web = Web(scratch, "--endpoints", server.url, "--user", "root:pw", "--access", path)
    first = web.shows("access", "Authentication is disabled", "SSH key in account etcd", "localhost:2379")
    check("/service/" not in first, "the page has rights that only the file gives")
    add_users(server.url, "<script>")
    moat("ctl", "--endpoints", server.url, "auth", "enable")
    shown = web.shows("access", r"^(?!.*disabled).*<script>.*write /app/\* \(role writer\)", "localhost:2379")
    check("<script" not in shown, shown)
    other = Web(scratch, "--endpoints", server.url, "--user", "<script>:pw")
    same(text_of(other.shows("access", "requires the root role"), "access").count("root"), 1)
    has(run([MOAT, "ctl", "web", "--access", scratch.sub("absent.yaml")])[2].decode(), "absent.yaml")


@test("with many users, the reloading page stays small and the paused page has them all")
def many(scratch):
    server = scratch.server("--bcrypt-cost=4")
    server.start()
    users = {f"u{i:03}": {"write": [f"/{i}/a/*", f"/{i}/b/*"]} for i in range(100)}
    file = json.dumps({"users": {**users, "root": {"may": "root"}}})
    flags = ["--endpoints", server.url, "--user", "root:pw", "--command-timeout=60s"]
    moat("access", "apply", "-", *flags, text=file)
    web = Web(scratch, *flags)
    check(len(web.shows("access", "u000", r"Not shown: \d+ users. Show all users")) < 100000, "too large")
    paused = text_of(web.request(web.path + "?paused")[2], "access")
    check("/99/b/*" in paused and "Not shown" not in paused, paused)


@test("the status page draws the users of etcd 3.4")
def etcd(scratch):
    url = Cluster(scratch, 3, "--bcrypt-cost=4", kind=Etcd34).start().leader().url
    add_users(url)
    moat("ctl", "--endpoints", url, "auth", "enable")
    flags = ["--endpoints", url, "--command-timeout=60s"]
    Web(scratch, *flags, "--user", "root:pw").shows("access", r"^(?!.*disabled).*write /app/\*")
    Web(scratch, *flags).shows("access", "requires the root role")
