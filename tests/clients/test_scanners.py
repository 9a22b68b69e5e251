"""Scanners of TLS find nothing to complain about, but that they do not know the tests' own CA."""

import glob
import json
import os

import harness
from certificates import Certificates
from harness import by_tier, check, run, same, test
from setting import DEBIAN, program

SSLSCAN = program("usr/bin/sslscan")
TESTSSL = program("usr/bin/testssl")

# What is so with every private CA, and with a server that is not a web page's.
KNOWN = {"cert_trust", "cert_chain_of_trust", "cert_revocation", "DNS_CAArecord", "OCSP_stapling"}


def served(scratch, key):
    """A server with a certificate whose key is of this kind; with RSA there are older suites."""
    made = Certificates(scratch)
    made.openssl(
        *["req", "-x509", "-newkey", *key.split(), "-nodes", "-subj", "/CN=localhost"],
        *["-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1", "-days", "90"],
        *["-keyout", made.file("own.key"), "-out", made.file("own.pem")],
    )
    server = harness.Server(scratch, *made.pair("own"))
    scratch.servers.append(server)
    server.start()
    return server


@test("sslscan: TLS 1.2 and 1.3 alone, with strong suites, and no renegotiation")
def sslscan(scratch):
    server = served(scratch, "ec -pkeyopt ec_paramgen_curve:P-256")
    status, out, _ = run([SSLSCAN, "--no-colour", server.address])
    said = out.decode()
    same(status, 0, said)
    for version in ("SSLv2 ", "SSLv3 ", "TLSv1.0 ", "TLSv1.1 "):
        check(any(line.startswith(version) and "disabled" in line for line in said.splitlines()))
    check("Session renegotiation not supported" in said, said)
    suites = [line.split()[4] for line in said.splitlines() if line.startswith(("Pref", "Acce"))]
    check(len(suites) >= 5, said)
    for suite in suites:
        check("GCM" in suite or "CHACHA20" in suite, suite)


@test("testssl.sh: nothing above low")
def testssl(scratch):
    server = served(scratch, "rsa:2048")
    path = scratch.sub("found.json")
    command = ["bash", TESTSSL, "--quiet", "--color", "0", "--warnings", "batch", "--nodns", "none"]
    command += ["--jsonfile", path, "-p", "-s", "-S"]
    command += [*by_tier([], soak=["-U"]), server.address]  # -U tests known vulnerabilities, and is slow
    environment = harness.plain_environment()
    environment["PATH"] += ":" + os.path.join(DEBIAN, "usr/bin")  # it does not start without dig
    environment["LD_LIBRARY_PATH"] = ":".join(glob.glob(os.path.join(DEBIAN, "usr/lib/*-linux-*")))
    home = os.path.join(DEBIAN, "etc/testssl")
    if os.path.isdir(home):  # else it is installed
        environment["TESTSSL_INSTALL_DIR"] = home
    run(command, env=environment, timeout=900)  # it tries thousands of connections
    with open(path, encoding="utf-8") as f:
        found = json.load(f)
    check(len(found) > 20, found)
    bad = [hole for hole in found if hole["severity"] in ("MEDIUM", "HIGH", "CRITICAL")]
    same([hole for hole in bad if hole["id"].split(" ")[0] not in KNOWN], [])
