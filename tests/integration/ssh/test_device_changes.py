"""An enrolled device changes its route or its destinations, and keeps its key."""

import contextlib
import json
import os
import re
import shlex

from enrolled import JOINED, SSH, Fleet, HttpProxy, body_of, key_of, records
from harness import WAIT_S, check, has, same, test, wait_for
from hosts import Site
from howto import blocks
from sshd import needs_current_openssh
from sshlab import ask

WEB = "web --listen 8001 --publish"
PAGE = "docs/howto/tunnels.md"


@test("join --address replaces a token's address, and a repeated join keeps it and waits for the hub")
def first_address(scratch):
    lab = Fleet(scratch).open()
    token = lab.invite(WEB + " --address 127.0.0.9")
    lab.fails(f"moat join {token} --to 80", "cannot reach the hub", "--address")
    lab.fails(f"moat join {token} --to 80 --address 'a b'", "invalid --address")
    joined = lab.join(token, "--to 81 --to 80 --address hub")
    joined.logs("Warning: --to is given 2 times", "using the last, --to 80")
    same(ask(8001), b"a")
    joined.kill()
    for flags in ("", "--address hub"):
        lab.close()
        again = lab.start(f"moat join {token} --to 80 --dir web {flags}", "ann").logs("Connection refused")
        lab.open()
        again.logs(JOINED + " hub:22")
        same(ask(8001), b"a")
        again.kill()


@test("a device follows the hub to another address with its key and its own settings, but not to a wrong one")
def moved(scratch):
    needs_current_openssh()
    lab = Fleet(scratch).open()
    old = lab.join(lab.invite(WEB), "--to 80")
    lab.write("web/web.conf", "ServerAliveInterval 7\n", "ann", mode="a")
    before = lab.sh("cat web/web.conf", "ann"), records()
    lab.sh("moat hub keygen other")
    lab.start("moat hub -De -f none -p 2022 -h other --state-dir state").logs("Server listening")
    for address, why in (("127.0.0.2", "cannot reach"), ("127.0.0.1:2022", "host key")):
        lab.fails(f"moat join --dir web --address {address}", why, "keeps its route to 127.0.0.1:22")
    same([lab.sh("cat web/web.conf", "ann"), ask(8001)], [before[0], b"a"])
    lab.close()
    lab.hub("ListenAddress 127.0.0.2:443", "ListenAddress 127.0.0.3:443")
    new = lab.start("moat join --dir web --address 127.0.0.2:443", "ann").logs(JOINED)
    same([old.ends(), ask(8001), records()], [0, b"a", before[1]])
    has(lab.sh("cat web/web.conf", "ann"), "ServerAliveInterval 7")
    new.kill()
    lab.sh("sed -i s/127.0.0.2/127.0.0.3/ web/web.conf", "ann")
    lab.start("moat join --dir web", "ann").logs(JOINED + " 127.0.0.3:443").kill()
    lab.start(f"{SSH} -vF web/web.conf web", "ann").logs("forward success")


@test("join stores HTTPS_PROXY for the tunnel, for share and for a guest, unless NO_PROXY matches")
def proxied(scratch):
    lab = Fleet(scratch).open()
    with contextlib.closing(HttpProxy("far.test:22", "me:s3cr3t")) as proxy:
        token = lab.invite("desk --share --address far.test")
        join = f"moat join {token} --dir desk"
        lab.fails(f"HTTPS_PROXY=ftp://hub {join}", "HTTPS_PROXY must")
        lab.fails(f"HTTPS_PROXY={proxy.url.replace('me:', 'you:')} {join}", "407", "NO_PROXY")
        lab.fails(f"HTTPS_PROXY={proxy.url} no_proxy=x,.TEST {join}", "cannot reach")
        lab.sh(join, "ann", HTTPS_PROXY=proxy.url)
        lab.sh(join, "ann", HTTPS_PROXY="ftp://ignored")
        desk = lab.start("moat share 81 --with guest --dir desk", "ann").logs("moat2.")
        guest = re.search(r"moat2\.\S+", desk.log())[0]
        check("s3cr3t" not in desk.log() + str(body_of(guest)), "the proxy's password is shown")
        lab.start(f"moat join {guest}", https_proxy=proxy.url).logs(JOINED)
        same(ask(10081), b"b")
        config = "/etc/moat/tunnels/guest.conf"
        same(lab.sh("grep -rl me:s3cr3t /etc/moat /var/lib").split(), [config])
        same(os.stat(config).st_mode & 0o777, 0o640)
        has(lab.sh(f"cat {config}", "moat-tunnel"), f'ProxyURL "{proxy.url}"')
    lab.start("moat join --dir desk --address hub", "ann", NO_PROXY="hub").logs(JOINED)
    lab.start("moat join --address hub", NO_PROXY="*").logs(JOINED)
    same(ask(10081), b"b")


@test("--reach changes an enrolled device's destinations, and its token keeps the other local ports")
def changed_reach(scratch):
    lab = Fleet(scratch).open()
    lab.join(lab.invite("web --listen 8001"), "--to 80")
    lab.join(lab.invite("db --listen 8002"), "--to 81")
    first = lab.invite("ops --reach web --listen 8003 --publish")
    lab.join(first, "--listen 9000 --to 81")
    key = records()["ops"]["key"]
    inviting, joining = blocks(PAGE, "Change what a visitor reaches")
    token = re.search(r"moat2\.\S+", lab.sh(inviting.text))[0]
    same([ask(9000), "seed" in body_of(token)], [b"a", False])
    lab.fails(f"moat join {token} --dir other", "whose key is not in", "--replace")
    lab.start(joining.text.replace("TOKEN", token + " --dir ops").strip(), "ann").logs(JOINED)
    same([ask(9000), ask(8002), ask(8003)], [b"a", b"b", b"b"])
    lab.join(first, "--listen 9000 --to 81")
    same([ask(9000), ask(8002), ask(8003)], [b"a", b"b", b"b"])
    lab.fails("moat hub invite ops --reach db --listen 8004", "is taken", user="root")
    lab.invite("ops --reach db")
    wait_for(lambda: ask(9000) == b"", WAIT_S, "the refusal")
    same([ask(8002), records()["ops"]["key"]], [b"b", key])
    second = lab.invite("ops --replace")
    lab.fails(f"moat join {first} --dir ops --to 81", "revoked or replaced")
    lab.join(second, "--to 80")
    lab.fails(f"moat join {token} --dir ops", "whose key")


@test("doctor names a key that two machines use, with both addresses, but not a device that has moved")
def copied_key(scratch):
    needs_current_openssh()
    lab = Fleet(scratch).open()

    def duplicates():
        findings = json.loads(lab.run("moat doctor -w json")[1])["findings"]
        return [f for f in findings if f["id"] == "hub-key-duplicated"]

    lab.join(lab.invite(WEB), "--to 80")
    lab.join(lab.invite("ops --reach web"), "--listen 9000").kill()
    ops = lab.start(f"{SSH} -vF ops/ops.conf ops", "ann").logs("forwarding listening")
    lab.sh(f"kill -STOP {ops.process.pid}")
    lab.start(f"{SSH} -vN -b 127.0.0.2 -i {key_of('ops')} moat-tunnel@hub", "ann").logs("Authenticated")
    same(duplicates(), [])
    lab.sh(f"kill -CONT {ops.process.pid}")
    same(ask(9000), b"a")
    copy = lab.start("moat tunnel -F web/web.conf -b 127.0.0.3 web", "ann").logs("its own invitation")
    check("pool" not in copy.log(), copy.log())
    web, visitor = duplicates()
    has(str(web), "key of web", "127.0.0.1 port", "127.0.0.3 port")
    has(str(visitor), "key of ops", "127.0.0.1 port", "127.0.0.2 port")
    for finding in (web, visitor):
        lab.sh(finding["fix"])
    wait_for(lambda: not duplicates(), WAIT_S, "the findings to disappear")


@test("join disables the package's server only if nobody has changed it, written to it or connected to it",
      tier="ci")
def unused_server(scratch):
    site = Site(scratch, "device")
    site.lab.hub(port=2200)
    invite = "moat hub invite desk --share --address 10.0.0.100 -f /etc/ssh/sshd_config.2200 -w json"
    join = "moat join " + json.loads(site.lab.sh(invite))["token"]
    advice, done = "systemctl disable --now moat", "Stopped and disabled the empty database"
    fresh = "systemctl stop moat && rm -rf /var/lib/moat/* && systemctl enable --now moat"
    kept = "systemctl is-active moat && systemctl is-enabled moat"
    has(site.sh("device", f"{fresh} && {join} && ! systemctl is-active moat && ! systemctl is-enabled moat"),
        done)
    check("empty database" not in site.sh("device", join), "stopped")
    for write in ("put a 1", "user add --no-password bob"):
        check("empty database" not in site.sh("device", f"{fresh} && moat ctl {write} && {join} && {kept}"),
              write)
    token = json.loads(site.lab.sh(invite.replace("desk", "other")))["token"]
    has(site.sh("device", f"{fresh} && moat join --dir other {token} && {kept}"), advice)
    for use in ("exec 3<>/dev/tcp/127.0.0.1/2379", "moat ctl lease grant 600",
                "moat ctl lease grant 600 && systemctl restart moat",
                "echo 'log-level: warn' >>/etc/moat/moat.yaml"):
        has(site.sh("device", f"{fresh} && bash -c {shlex.quote(f'{use} && {join}')} && {kept}"), advice)


@test("tunnels.md moves a device to port 443 of the hub")
def port_443(scratch):
    lab = Fleet(scratch)
    lab.write("/etc/hosts", "127.0.0.2 hub.example.com\n", mode="a")
    lab.write("/etc/moat/hub.conf", "Port 2200\nHostKey /etc/ssh/ssh_host_ed25519_key\n")
    serve = "moat hub -De -f /etc/moat/hub.conf"
    lab.server = lab.start(serve).logs("Server listening")
    said = lab.sh("moat hub invite " + WEB)
    has(said, "add --address")
    lab.start(re.search("moat join .* --to ", said)[0] + "80").logs(JOINED)
    opening, moving, inviting = blocks(PAGE, "Change the hub's address or port")
    lab.sh(opening.text.replace("systemctl restart moat-hub", ""))
    lab.close()
    lab.start(serve).logs("port 443")
    lab.start(moving.text.strip()).logs(JOINED + " hub.example.com:443")
    same(ask(8001), b"a")
    check("Warning" not in lab.sh(inviting.text), "a warning")
    same(body_of(lab.invite("web --replace"))["hub"], "hub.example.com:443")
