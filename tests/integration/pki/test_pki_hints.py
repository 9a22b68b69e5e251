"""moat pki names the real cause of a mistake, and the fix that it suggests works."""

import json
import os
import shlex
import shutil

from cfssl_lab import Shop
from harness import MOAT, check, has, run, same, test
from pki_lab import Pki, later


def set_client_life(ca, life):
    with open(ca.file("policy.yaml"), "w", encoding="utf-8") as f:
        f.write(f"profiles:\n  client: {{use: [client], life: {life}}}\n")


@test("a duration in years, months or without a unit gets the spelling that works")
def durations(scratch):
    ca = Pki(scratch)
    has(ca.refused("init", "--life", "10y", status=2), "write 3650d")
    has(ca.refused("init", "--life", "6m", status=2), "m means minutes")
    ca("init")
    for life, hint in (("1y", "365d"), ("6 months", "180d"), ("2w", "14d"), ("90", "90d"), ("6m", "minutes")):
        set_client_life(ca, life)
        has(ca.refused("issue", "ann", "--profile", "client"), "policy.yaml:2: ", hint)


@test("a wrong host is refused for its real cause, and a port is blamed only if there is one")
def hosts(scratch):
    ca = Pki(scratch)
    ca("init")
    ca("ssh", "init")
    causes = {
        "a, b": "space",
        "a,,b": "empty",
        "a\r": "invisible",
        "m\u00fcnchen.example": "Punycode",
        "DNS:a.example": "prefix",
        "10.0.0.0/8": "prefix length",
        "10.0.0.256": "0 to 255",
        "a.*.example": "wildcard",
        "a.example.": "dot",
        "fd00:::1": "IPv6",
    }
    for host, cause in causes.items():
        said = ca.refused("issue", "a", "--profile", "server", "--host", host)
        has(said, cause)
        check("port" not in said, said)
    has(ca.refused("issue", "a", "--profile", "server", "--host", "a:2379"), "without a port")
    has(ca.refused("issue", "a", "--profile", "server", "--host", "a,", "b", status=2),
        'too many arguments: "b" is not expected')
    has(Pki(scratch, "other").refused("init", "--permit", "a.example, b.example"), "space")


@test("without --profile, the profiles of the directory's policy are listed")
def profiles(scratch):
    ca = Pki(scratch)
    ca("init")
    with open(ca.file("policy.yaml"), "a", encoding="utf-8") as f:
        f.write("  backup: {use: [client], life: 30d}\n")
    for words in [], ["--profile="]:
        has(ca.refused("issue", "a", *words, status=2), "server, client, peer, member, proxy, backup")


def fixes(ca, *words, **options):
    found = json.loads(ca.run("lint", *words, "-w", "json", **options)[1])["findings"]
    return {one["id"]: one["fix"] for one in found}


@test("lint suggests the renew command for the directory's own certificates, and that command fixes them")
def renewal(scratch):
    ca = Pki(scratch, "my pki")
    ca("init")
    set_client_life(ca, "900d")
    for name in "ann", "bob":
        ca("issue", name, "--profile", "client")
    shutil.copy(ca.file("issued/ann/cert.pem"), scratch.sub("copy.pem"))
    has(fixes(ca, scratch.sub("copy.pem"))["lint-life"], "policy.yaml", "moat pki renew ann --dir '")
    set_client_life(ca, "365d")
    shutil.copy(ca.file("issued/bob/key.pem"), ca.file("issued/ann/key.pem"))
    command = shlex.split(fixes(ca, "ann")["pair-mismatch"])
    same(run([MOAT, *command[1:]])[0], 0, command)
    has(ca("lint", "ann"), "nothing is wrong")


@test("lint suggests renew for an expired certificate, and a new CA first if the CA expires too")
def expiry(scratch):
    ca, brief = Pki(scratch), Pki(scratch, "brief")
    ca("init")
    brief("init", "--life", "365d")
    for one in ca, brief:
        one("issue", "ann", "--profile", "client")
    for days, rule in (350, "cert-soon"), (400, "cert-expired"):
        found = fixes(ca, env=later(days))
        same(found[rule], f"moat pki renew ann --dir {ca.dir}")
        same(found["crl-expired"], f"moat pki crl --dir {ca.dir}")
    has(fixes(brief, env=later(350))["cert-soon"], "moat pki rotate-ca", "moat pki renew ann")


@test("a private key that replaces a world-readable file is for its owner alone")
def key_modes(scratch):
    shop, ca = Shop(scratch), Pki(scratch)
    ca("init")
    ca("issue", "ann", "--profile", "client")
    shop.write("a.json", {"CN": "a"})
    commands = {
        "a-key.pem": "cfssl genkey a.json | cfssljson -bare a",
        "both.pem": f"{MOAT} pki export ann --out both.pem",
        "pki/issued/ann/key.pem": f"{MOAT} pki renew ann --new-key",
    }
    for name, command in commands.items():
        for mode in 0o644, 0o666, 0o755:
            with open(scratch.sub(name), "a", encoding="utf-8"):
                os.chmod(scratch.sub(name), mode)
            same(shop.shell(command)[0], 0, command)
            same(oct(shop.mode(name)), "0o600", command)
