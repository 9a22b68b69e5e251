"""moat as the service that gives tokens, Debian's etcd-discovery as another, and the examples of
etcd's "Transport security model" that begin with one."""

import json
import os
import re

import etcd
from certificates import Certificates
from discovery_lab import Etcd34, Seekers, curl, entries
from harness import MOAT, check, has, peer, plain_environment, run, same, test, wait_for
from network import Switch
from sshlab import Lab, Program

EXAMPLE_3 = r"""etcd --name infra1 --data-dir infra1 \
  --peer-client-cert-auth --peer-trusted-ca-file=/path/to/ca.crt --peer-cert-file=/path/to/member1.crt --peer-key-file=/path/to/member1.key \
  --initial-advertise-peer-urls=https://10.0.1.10:2380 --listen-peer-urls=https://10.0.1.10:2380 \
  --discovery ${DISCOVERY_URL}"""
EXAMPLE_4 = r"""etcd --name infra1 --data-dir infra1 \
  --auto-tls --peer-auto-tls \
  --initial-advertise-peer-urls=https://10.0.1.10:2380 --listen-peer-urls=https://10.0.1.10:2380 \
  --discovery ${DISCOVERY_URL}"""


def answer(*words):
    """(status, body)"""
    body, status = run(["curl", "-s", "-w", "\n%{http_code}", *words])[1].decode().rsplit("\n", 1)
    return int(status), body


@test("/new gives tokens that expire, from which moat and etcd 3.4 begin")
def new_tokens(scratch):
    service = scratch.server()
    service.start()
    new = service.url + "/new"
    for kind, words in ((None, [new + "?size=2"]), (Etcd34, ["-XPUT", new, "-d", "size=2"])):
        url = curl(*words)
        check(re.fullmatch(service.url + "/v2/keys/_etcd/registry/[0-9a-f]{32}", url), url)
        check(6 * 86400 < json.loads(curl(url))["node"]["ttl"] <= 7 * 86400)
        cluster = Seekers(scratch, 2, "--discovery", url, **({"kind": kind} if kind else {})).start()
        same(set(entries(url)), {f"{member:x}" for _, member in cluster.ids()})
        cluster.kill()
    same(json.loads(curl(curl(new) + "/_config/size"))["node"]["value"], "3")
    for status, *words in (
        (400, new + "?size=0"), (400, new + "?size=65"), (400, new + "?size=three"),
        (400, new, "-H", "Host: $(x)"), (405, "-XDELETE", new),
        (403, new, "-H", "Sec-Fetch-Site: cross-site"), (403, new, "-H", "Sec-Fetch-Site: same-site"),
        (403, new, "-H", "Referer: http://other.example/"),
    ):
        same(answer(*words)[0], status, words)
    same(len(entries_of_registry(service)), 3)
    for header, scheme in (
        ("Sec-Fetch-Site: none", "http"), ("X-Forwarded-Proto: HTTPS, http", "https"),
        ("X-Forwarded-Proto: http, https", "http"), ("X-Forwarded-Proto: $(x)", "http"),
    ):
        same(curl(new, "-H", header).split("://")[0], scheme, header)


def entries_of_registry(service):
    """All tokens."""
    return json.loads(curl(service.url + "/v2/keys/_etcd/registry"))["node"]["nodes"]


@test("/new is closed where v2 is, takes the right to write the registry, and has a limit", tier="ci")
def new_is_guarded(scratch):
    off = scratch.server("--enable-v2=false", data="off", log="off.log")
    off.start()
    same(answer(off.url + "/new")[0], 404)
    service = scratch.server("--cors", "https://friend.example", "--bcrypt-cost=4")
    service.start()
    new = service.url + "/new?size=1"
    same(answer(new, "-H", "Origin: https://other.example")[0], 403)
    as_json = ["-XPUT", "-H", "Content-Type: application/json", "-d"]
    curl(service.url + "/v2/auth/users/root", *as_json, '{"user":"root","password":"p"}')
    curl("-XPUT", service.url + "/v2/auth/enable")
    curl("-u", "root:p", service.url + "/v2/auth/roles/guest", *as_json,
         '{"role":"guest","revoke":{"kv":{"write":["/*"]}}}')
    same(answer(new)[0], 401)
    flags = ["--discovery", curl("-u", "root:p", new)]
    has(Seekers(scratch, 1, *flags).members[0].sentence(), "the request (see --discovery-user)")
    Seekers(scratch, 1, *flags, "--discovery-user", "root:p").start()
    curl("-u", "root:p", "--parallel", "-XPUT", service.url + "/v2/keys/_etcd/registry/[1-9999]")
    status, body = answer("-u", "root:p", new)
    same(status, 429, body)

    closed = scratch.server(data="closed", log="closed.log")
    closed.start()
    for words in (["user", "add", "root:p"], ["user", "grant-role", "root", "root"], ["auth", "enable"]):
        etcd.Ctl(closed.url)(*words)
    same(answer(closed.url + "/new")[0], 401)


@test("members begin by a token of Debian's etcd-discovery, which keeps it in moat")
def debian(scratch):
    peer("etcd-discovery/discovery.etcd.io")
    lab = Lab(scratch)
    lab.write("/etc/etcd-discovery/etcd-discovery.conf",
              "[server]\nprefix_url=http://127.0.0.1:8087\nweb_service_address=127.0.0.1:8087\n"
              "[etcd]\nendpoint_location=http://127.0.0.1:2379\n")
    lab.start("moat server").logs("ready to serve")
    lab.start("/run/lab/peers/etcd-discovery/discovery.etcd.io")
    url = wait_for(lambda: lab.run("curl -sf 127.0.0.1:8087/new?size=2")[1], 60, "a token")
    for n in (1, 2):
        clients, peers = f"http://127.0.0.1:{n}2379", f"http://127.0.0.1:{n}2380"
        lab.start(f"moat server --name m{n} --discovery {url} --listen-client-urls {clients} "
                  f"--advertise-client-urls {clients} --listen-peer-urls {peers} "
                  f"--initial-advertise-peer-urls {peers}").logs("found self")
    lab.sh("moat ctl --endpoints 127.0.0.1:12379 --command-timeout 50s put a 1")
    same(lab.sh("moat ctl --endpoints 127.0.0.1:22379 get a"), "a\n1\n")


@test("the guide's examples 3 and 4 run as written, on machines that have their token from moat")
def examples(scratch):
    hosts = Switch(scratch, 3).hosts
    made = Certificates(scratch)
    os.symlink(MOAT, scratch.sub("etcd"))
    os.link(made.file("ca.pem"), made.file("ca.crt"))
    for host, last in zip(hosts, (1, 10, 11)):
        host("ip", "address", "add", f"10.0.1.{last}/24", "dev", "eth")
    for n in (1, 2):
        made.sign(f"member{n}", f"IP:10.0.1.{9 + n}")
        os.link(made.file(f"member{n}.pem"), made.file(f"member{n}.crt"))
    environment = {**plain_environment(), "PATH": f"{scratch.path}:{os.environ['PATH']}"}

    def start(host, line, place):
        os.makedirs(scratch.sub(place), exist_ok=True)
        options = {"cwd": scratch.sub(place), "env": environment, "start_new_session": True}
        line = f"nsenter --net={host.path} " + line.replace("/path/to", scratch.path)
        scratch.servers.append(Program(line, scratch.sub(f"{len(scratch.servers)}.log"), options))
        return scratch.servers[-1]

    def ask(host, line):
        status, out, _ = run(host.inside(["sh", "-c", line]))
        found = json.loads(out) if status == 0 else {}
        return found if "errorCode" not in found else {}

    start(hosts[0], "etcd --enable-v2 --listen-client-urls http://10.0.1.1:2379 "
          "--advertise-client-urls http://10.0.1.1:2379", "service").logs("serving client")
    for place, first, at in (("three", EXAMPLE_3, "http://127.0.0.1:2379"),
                             ("four", EXAMPLE_4, "-k https://127.0.0.1:2379")):
        environment["DISCOVERY_URL"] = hosts[1]("curl", "-sf", "http://10.0.1.1:2379/new?size=2")
        second = first.replace("infra1", "infra2").replace("member1", "member2")
        members = [start(hosts[1], first, place), start(hosts[2], second.replace(".10:", ".11:"), place)]
        for member in members:
            member.logs("ready to serve client requests")
        put = f"curl {at}/v2/keys/foo -Xput -d value=bar -v"
        same(wait_for(lambda line=put: ask(hosts[1], line), 60, "a write")["action"], "set")
        same(ask(hosts[2], f"curl {at}/v2/keys/foo?quorum=true")["node"]["value"], "bar")
        listed = ask(hosts[2], f"curl {at}/v3/cluster/member/list -d {{}}")["members"]
        same(sorted(url for member in listed for url in member["peerURLs"]),
             ["https://10.0.1.10:2380", "https://10.0.1.11:2380"])
        for member in members:
            member.kill()
