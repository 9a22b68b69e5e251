"""Only the cluster's own CA admits clients."""

import json
import os
import shutil

from harness import MOAT, WAIT_S, check, has, run, same, test, wait_for
from pki_lab import Pki, company, member, openssl
from previous_release import LATEST, require


def admits(server, ca, issuer=None):
    own = issuer.own("root")[2:] if issuer else []
    return run(["curl", "-sf", "--cacert", ca.file("servers.pem"), *own, server.url + "/version"])[0] == 0


def imported(scratch, program):
    """Return a server whose CA that program has imported, that CA, and its sibling."""
    ca, vpn = Pki(scratch), Pki(scratch, "vpn")
    for each, flags in zip((ca, vpn), company(scratch)):
        same(run([program, "pki", "init", "--dir", each.dir, *flags])[0], 0)
        each("issue", "root", "--profile", "client")
    ca("issue", "etcd-1", "--profile", "member", "--host", "127.0.0.1")
    server = member(scratch, ca)
    server.start()
    return server, ca, vpn


def paste_fixes(scratch, server, ca):
    """Run the fix for each CA file that doctor finds too wide, and return their number."""
    out = run([MOAT, "doctor", "--endpoints", server.url, *ca.own("root"), "-w", "json"])[1]
    found = [each for each in json.loads(out)["findings"] if each["id"] == "ca-trusts-issuer"]
    for finding in found:
        has(finding["cause"], "etcd", "company")
        done = run(["sh", "-c", 'moat() { "$0" "$@"; }; ' + finding["fix"], MOAT], cwd=scratch.path)
        same(done[0], 0, done)
    return len(found)


@test("an imported intermediate CA admits its own clients, and its siblings' only with --trust-issuers")
def intermediate(scratch):
    server, ca, vpn = imported(scratch, MOAT)
    same([admits(server, ca, issuer) for issuer in (ca, vpn)], [True, False])
    same(paste_fixes(scratch, server, ca), 0)
    ca("verify")
    ca("lint")
    ca("issue", "web", "--profile", "server", "--host", "127.0.0.1")
    openssl("verify", "-CAfile", ca.file("servers.pem"), ca.file("issued/web/cert.pem"))
    ca("revoke", "root")
    wait_for(lambda: not admits(server, ca, ca), WAIT_S, "the revocation")
    ca("init", "--trust-issuers")
    wait_for(lambda: admits(server, ca, vpn), WAIT_S, "the wider trust")
    has(Pki(scratch, "typo").refused("init", "--trust-issuers=false"), "there is no CA")


@test("a CA that release 0.3.0 imported keeps its clients until doctor's fix is pasted")
def existing(scratch):
    server, ca, vpn = imported(scratch, require(LATEST))
    ca("init")
    other = member(scratch, ca, "--trusted-ca-file", shutil.copy(ca.file("ca.pem"), scratch.sub("chain.pem")))
    for each in (server, other):
        if not each.alive():
            each.start()
        check(admits(each, ca, vpn), "a client has lost access")
        same(paste_fixes(scratch, each, ca), 1)
        wait_for(lambda at=each: not admits(at, ca, vpn), WAIT_S, "the narrower trust")
        check(admits(each, ca, ca), each.log())
        each.stop()
    ca("verify")
    same(run([LATEST, "pki", "list", "--dir", ca.dir])[0], 0)


@test("--cert-file with --pki still verifies clients and revocations, unless a flag says otherwise")
def own_certificate(scratch):
    ca, other = Pki(scratch), Pki(scratch, "other")
    for each in (ca, other):
        each("init")
        each("issue", "root", "--profile", "client")
    ca("issue", "etcd-1", "--profile", "member", "--host", "127.0.0.1")
    ca("issue", "web", "--profile", "server", "--host", "127.0.0.1")
    for flags, admitted in ((["--client-cert-auth=false"], [True, True, True]),
                            (["--trusted-ca-file", other.file("ca.pem")], [False, True, False]),
                            (["--client-cert-auth"], [True, False, False]), ([], [True, False, False])):
        server = member(scratch, ca, *ca.pair("web")[:4], *flags)
        server.start()
        same([admits(server, ca, issuer) for issuer in (ca, other, None)], admitted, flags)
        server.stop()
    ca("revoke", "root")
    server.start()
    check(not admits(server, ca, ca), "a revoked client is served")


@test("--permit refuses a network with host bits, and warns about BoringSSL only for addresses")
def permit(scratch):
    ca = Pki(scratch)
    has(ca.refused("init", "--permit", "10.1.0.0/16,10.77.0.9/24"), "host bits", "10.77.0.0/24")
    has(ca.refused("init", "--permit", "fd00:0:0:3::/63"), "fd00:0:0:2::/63")
    check(not os.path.exists(ca.dir), "a directory was created")
    status, _, err = ca.run("init", "--permit", "10.77.0.128/25,10.1.2.3,FD00:0::/8")
    same((status, b"BoringSSL" in err), (0, True))
    same(Pki(scratch, "names").run("init", "--permit", "example.org")[::2], (0, b""))
