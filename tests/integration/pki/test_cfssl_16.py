"""moat cfssl compared with cfssl 1.6.5, the version that it reports."""

import base64
import datetime
import hashlib
import hmac
import http.client
import json
import os
import signal
import ssl

from cfssl_lab import Maker, Shop, Signer
from harness import MOAT, by_tier, check, free_port, has, knob, peer, same, test, tls_client_context
from sshlab import Lab

SEED = 16
CERTS = by_tier(5, ci=10, soak=200)
KEY_ID, USAGES, HOSTS = "551d0e", "551d25", "551d11"  # OIDs of extensions, as DER in hexadecimal
CA = ["-ca=ca.pem", "-ca-key=ca-key.pem"]
CUSTOM = {"id": [1, 3, 6, 1, 4, 1, 9999, 1], "critical": False, "value": "DAJoaQ=="}


def parts(der):
    """The (tag, content) pairs in DER bytes."""
    found = []
    while der:
        size, start = der[1], 2
        if size & 0x80:
            start += size & 0x7F
            size = int.from_bytes(der[2:start], "big")
        found.append((der[0], der[start : start + size]))
        der = der[start + size :]
    return found


def signed_part(pem):
    der = base64.b64decode("".join(pem.strip().splitlines()[1:-1]))
    return parts(parts(parts(der)[0][1])[0][1])


def read_extensions(der):
    found = {}
    for _, extension in parts(der):
        oid, *critical, (_, value) = parts(extension)
        check(oid[1].hex() not in found, "an extension occurs twice")
        found[oid[1].hex()] = (critical, set(parts(parts(value)[0][1])) if oid[1].hex() == USAGES else value)
    return found


def read_time(tag, text):
    return datetime.datetime.strptime(("20" if tag == 0x17 else "") + text.decode(), "%Y%m%d%H%M%SZ")


def cert_fields(pem):
    """Everything but the serial number, the key and the signature, as bytes; and the dates."""
    _, _, algorithm, issuer, dates, subject, key, extensions = signed_part(pem)
    fields = {"algorithm": algorithm, "issuer": issuer, "subject": subject, "key": parts(key[1])[0]}
    fields.update(read_extensions(parts(extensions[1])[0][1]))
    del fields[KEY_ID]
    return fields, [read_time(*date) for date in parts(dates[1])]


def csr_fields(pem):
    _, subject, key, attributes = signed_part(pem)
    fields = {"subject": subject, "key": parts(key[1])[0]}
    for _, attribute in parts(attributes[1]):
        fields.update(read_extensions(parts(parts(attribute)[1][1])[0][1]))
    return fields


def same_cert(ours, theirs, what):
    (fields, dates), (their_fields, their_dates) = cert_fields(ours), cert_fields(theirs)
    same(fields, their_fields, what)
    for date, other in zip(dates, their_dates):
        check(abs(date - other) <= datetime.timedelta(minutes=3), date, "is not", other, "in", what)


class Both(Shop):
    """A directory with a CA, in which command lines are run by both programs."""

    def __init__(self, scratch):
        super().__init__(scratch)
        self.theirs = peer("cfssl-1.6/cfssl")
        self.make("ca", {"CN": "Root"}, "-initca")

    def answer(self, program, *words):
        status, out, said = self.run(program, *words)
        same(status, 0, f"{program} {words}: {said}")
        return json.loads(out)

    def make(self, name, request, *flags):
        """Have the real cfssl make NAME.pem, NAME-key.pem and NAME.csr."""
        self.write(name + ".json", request)
        made = self.answer(self.theirs, "gencert", *flags, name + ".json")
        for part, ending in ("cert", ".pem"), ("key", "-key.pem"), ("csr", ".csr"):
            if part in made:
                self.write(name + ending, made[part])

    def read(self, name):
        with open(self.scratch.sub(name), encoding="utf-8") as f:
            return f.read()

    def compare(self, *words, what=""):
        """Both succeed with equal certificates and CSRs. Returns both answers."""
        what = f"{words} {what}"
        ours, theirs = self.answer("cfssl", *words), self.answer(self.theirs, *words)
        same(sorted(ours), sorted(theirs), what)
        if "cert" in ours:
            same_cert(ours["cert"], theirs["cert"], what)
        if "csr" in ours:
            same(csr_fields(ours["csr"]), csr_fields(theirs["csr"]), what)
        return ours, theirs

    def both_refuse(self, *words):
        """Both fail, with the same error code if cfssl has one. Returns what moat says."""
        codes = []
        for program in self.theirs, "cfssl":
            status, out, said = self.run(program, *words)
            same((status, out), (1, ""), f"{program} {words}: {said}")
            codes.append([json.loads(one)["code"] for one in said.splitlines() if one.startswith('{"code"')])
        if codes[0]:
            same(codes[1], codes[0], f"{words}: {said}")
        return said


class NewMaker(Maker):
    """Adds what cfssl has learned since 1.2."""

    HOSTS = [*Maker.HOSTS, "spiffe://a.example/b", "urn:a:b", "localhost:2379", "Ann <a@b.example>", "*"]
    OIDS = ["0.9.2342.19200300.100.1.25", "0.9.2342.19200300.100.1.1", "2.5.4.12", "2.5.4.9", "2.5.4.3"]

    def request(self):
        r = self.random
        made = {**super().request(), "CN": r.choice(["etcd", "a b", "\u00e9tcd"])}
        made["key"] = r.choice([{"algo": "ed25519"}, {"algo": "ecdsa", "size": r.choice([256, 384])}])
        for name in made["names"]:
            if r.random() < 0.4:
                name["E"] = "ann@example.com"
            if r.random() < 0.5:
                name["OID"] = {r.choice(self.OIDS): r.choice(self.WORDS)}
        if r.random() < 0.2:
            made["delegation_enabled"] = True
        if r.random() < 0.4:
            made["extensions"] = [CUSTOM]
        return made

    def profile(self):
        r = self.random
        made = super().profile()
        if r.random() < 0.3:
            made["copy_extensions"] = True
        if r.random() < 0.3:
            notes = [{"Type": "id-qt-cps", "Value": "http://a"}, {"type": "id-qt-unotice", "value": "\u00e9"}]
            made["policies"] = [{"ID": "2.23.140.1.2.1"}, {"id": "1.2.3", "qualifiers": self.some(notes, 2)}]
        if r.random() < 0.2:
            made["issuer_urls"] = []
        if r.random() < 0.1:
            made["ca_constraint"] = {"is_ca": True, "max_path_len": -1}
        return made


@test("generated requests, profiles and flags give the same subject and extensions, byte for byte")
def generated(scratch):
    both = Both(scratch)
    maker = NewMaker(SEED)
    count = knob("MOAT_CERTS", CERTS)
    both.write("subject.json", {"CN": "other", "names": [{"O": "Other", "E": "b@example.com"}]})
    for i in range(count):
        signal.alarm(120)  # for each case, instead of the runner's for all
        request, profile = maker.request(), maker.profile()
        what = f"case {i}: {json.dumps(request)} by {json.dumps(profile)}"
        default = {"expiry": "24h", "issuer_urls": ["http://default.example"]}
        both.write("a.json", request)
        both.write("config.json", {"signing": {"default": default, "profiles": {"p": profile}}})
        by = [*CA, "-config=config.json", "-profile=p"]
        hosts = "-hostname=" + ",".join(maker.some(maker.HOSTS, 2))
        ours, theirs = both.compare("gencert", *by, hosts, "a.json", what=what)
        both.write("a.csr", maker.random.choice([ours, theirs])["csr"])
        more = [] if profile.get("copy_extensions") else ["-hostname=" + ",".join(maker.some(maker.HOSTS, 1))]
        both.compare("sign", *by, *more, "a.csr", *maker.some(["subject.json"], 1), what=what)
        both.write("a.pem", theirs["cert"])
        infos = [both.run(program, "certinfo", "-cert", "a.pem") for program in ("cfssl", both.theirs)]
        same(*infos, what)
    return f"{count} cases"


@test("sign keeps DC, e-mail address, UID and other attributes of a CSR that OpenSSL made")
def subjects(scratch):
    both = Both(scratch)
    subject = "/DC=org/DC=example/O=One/UID=ann/CN=Ann/emailAddress=ann@example.com/title=Dr/street=Main"
    both.openssl("req", "-new", "-key", "ca-key.pem", "-subj", subject, "-out", "a.csr",
                 "-addext", "subjectAltName=IP:10.0.0.1,DNS:a.example", "-addext", "1.2.3.4=DER:0500")
    both.write("a.pem", both.compare("sign", *CA, "a.csr")[0]["cert"])
    has(both.openssl("x509", "-in", "a.pem", "-noout", "-subject"), "example", "UID", "ann@example.com")
    both.write("subject.json", {"CN": "b"})
    has(both.run("cfssl", "sign", *CA, "a.csr", "subject.json")[2], "ann@example.com\" is omitted")


@test("sign keeps an attribute of the subject that is a bit string")
def bit_string(scratch):
    both = Both(scratch)
    both.openssl("req", "-x509", "-key", "ca-key.pem", "-subj", "/CN=a/x500UniqueIdentifier=ZZZZ",
                 "-outform", "DER", "-out", "a.der")
    with open(scratch.sub("a.der"), "rb+") as f:
        der = f.read().replace(b"\x0c\x04ZZZZ", b"\x03\x04\x00\x12\x34\x00")
        f.seek(0)
        f.write(der)
    both.openssl("x509", "-x509toreq", "-inform", "DER", "-in", "a.der", "-signkey", "ca-key.pem",
                 "-out", "a.csr")
    subject = cert_fields(both.compare("sign", *CA, "a.csr")[0]["cert"])[0]["subject"]
    check(b"\x03\x04\x00\x12\x34\x00" in subject[1], subject)


@test("-hostname has precedence over hosts in a raw extension of the request")
def hostname_over_extension(scratch):
    both = Both(scratch)
    hosts = {"id": [2, 5, 29, 17], "value": base64.b64encode(b"\x30\x0b\x82\x09b.example").decode()}
    both.write("a.json", {"CN": "a", "extensions": [hosts]})
    for program in "cfssl", both.theirs:
        cert = both.answer(program, "gencert", *CA, "-hostname=a.example", "a.json")["cert"]
        same(cert_fields(cert)[0][HOSTS][1], b"\x30\x0b\x82\x09a.example", program)


@test("an empty flag value is the same as no flag")
def empty_flags(scratch):
    both = Both(scratch)
    both.make("a", {"CN": "a", "hosts": ["a.example", "10.0.0.1"]}, *CA)
    names = """hostname cn config profile label remote crl csr cert domain db-config ca-bundle int-bundle
    int-dir metadata flavor tls-remote-ca mutual-tls-client-cert mutual-tls-client-key authkey""".split()
    empty = [f"-{name}=" for name in names]
    check(HOSTS in cert_fields(both.compare("gencert", *empty, *CA, "a.json")[0]["cert"])[0])
    both.compare("sign", *empty, *CA, "a.csr")
    has(both.run("cfssl", "sign", *CA, "-hostname=,", "a.csr")[2], "the certificate has no hosts")
    both.compare("gencert", "-initca", *empty, "-ca=", "-ca-key=", "a.json")
    both.compare("genkey", *empty, "a.json")
    both.compare("gencsr", *empty, "-key=a-key.pem", "a.json")
    both.compare("selfsign", *empty, "", "a.json")
    same(both.answer("cfssl", "certinfo", *empty, "-csr=a.csr")["DNSNames"], ["a.example"])


@test("the other commands, and the command lines of well-known guides, give the same results")
def command_lines(scratch):
    both = Both(scratch)
    names = [{"C": "US", "L": "Portland", "O": "system:nodes", "OU": "The Hard Way", "ST": "Oregon"}]
    usages = ["signing", "key encipherment", "server auth", "client auth"]
    profile = {"usages": usages, "expiry": "876000h"}
    both.write("config.json", {"signing": {"default": profile, "profiles": {"kubernetes": profile}}})
    both.make("a", {"CN": "system:node:a", "hosts": ["a", "10.0.0.1"], "names": names}, *CA)
    both.write("empty.json", {})
    both.write("root.json", {"names": names, "ca": {"expiry": "8760h", "pathlen": -1}, "crl_url": "http://a"})
    by = [*CA, "-config=config.json"]
    for words in (
        ["gencert", *by, "-hostname=10.32.0.1,127.0.0.1,kubernetes.default", "-profile=kubernetes", "a.json"],
        ["gencert", "--ca", "ca.pem", "--ca-key", "ca-key.pem", "--config", "config.json", "a.json"],
        ["gencert", *by, "-profile=missing", "-cn=b", "-crl=http://b", "a.json"],
        ["gencert", "-ca=file:ca.pem", "-ca-key=file:ca-key.pem", "a.json"],
        ["gencert", "-initca", "root.json"],
        ["gencert", "-initca", "-hostname=10.0.0.2", "a.json"],
        ["gencert", "-initca", "-ca-key=ca-key.pem", "a.json"],
        ["gencert", "-renewca", *CA],
        ["genkey", "-initca", "root.json"],
        ["gencsr", "-key=a-key.pem", "-cert=a.pem"],
        ["selfsign", "a", "a.json"],
        ["selfsign", "-config=config.json", "a", "a.json"],
        ["selfsign", "-initca", "root.json"],
    ):
        both.compare(*words)
    # Consul and Nomad: an empty request, so the hosts are all that the certificate says.
    words = ["gencert", *by, "-hostname=server.global.nomad,localhost,127.0.0.1", "empty.json"]
    same_cert(*(both.answer(program, *words)["cert"] for program in ("cfssl", both.theirs)), words)
    for words in ["print-defaults", "csr"], ["print-defaults", "config"], ["info", *by]:
        same(both.answer("cfssl", *words), both.answer(both.theirs, *words))
    has(both.both_refuse("gencert", *CA, "-hostname=a,", "b", "a.json"), "only one argument")
    both.both_refuse("genkey", "a.json", "a.json")
    both.both_refuse("sign", *CA, "a.csr", "a.json", "a.json")
    both.both_refuse("sign", *CA, "a.json")
    both.both_refuse("gencert", *CA, "root.json")
    both.write("wrong.json", {"CN": "a", "key": {"algo": "dsa"}})
    both.both_refuse("genkey", "wrong.json")
    both.write("wrong.json", {"names": [{"OID": {"x": "y"}}]})
    has(both.run("cfssl", "genkey", "wrong.json")[2], '"code":9300', "wrong.json:1:")
    for flag in "-db-config", "-metadata", "-int-dir", "-responder":
        has(both.run("cfssl", "gencert", *CA, flag + "=x", "a.json")[2], flag + " is not supported: ")


@test("each program signs with the other's CA keys, and gencsr prints a key as it was")
def keys(scratch):
    both = Both(scratch)
    both.write("a.json", {"CN": "a"})
    for key in {"algo": "ed25519"}, {"algo": "ecdsa", "size": 521}, {"algo": "rsa", "size": 2048}:
        both.make("ca", {"CN": "Root", "key": key}, "-initca")
        both.compare("gencert", *CA, "a.json")
        adopt = ["pki", "init", "--ca", "ca.pem", "--ca-key", "ca-key.pem", "--dir", key["algo"]]
        same(both.run(MOAT, *adopt)[0], 0, key)
        same(both.shell("cfssl gencert -initca ca.json | cfssljson -bare ca")[0], 0)
        both.compare("gencert", *CA, "a.json")
    both.openssl("pkey", "-in", "ca-key.pem", "-out", "pkcs8.pem")
    same(both.compare("gencsr", "-key=pkcs8.pem", "a.json")[0]["key"], both.read("pkcs8.pem"))


@test("a profile's name_whitelist cannot be passed by an OID or by a copied extension")
def whitelist(scratch):
    shop = Shop(scratch)
    profile = {"usages": ["any"], "expiry": "1h", "name_whitelist": "^good$", "copy_extensions": True}
    shop.write("config.json", {"signing": {"default": profile}})
    shop.write("bad.json", {"CN": "good", "hosts": ["bad"]})
    same(shop.shell("cfssl gencert -initca bad.json | cfssljson -bare ca")[0], 0)
    hidden = {"id": [2, 5, 29, 17], "value": base64.b64encode(b"\x30\x05\x82\x03bad").decode()}
    for more in {"names": [{"OID": {"2.5.4.3": "bad"}}]}, {"extensions": [hidden]}:
        shop.write("a.json", {"CN": "good", "hosts": ["good"], **more})
        has(shop.run("cfssl", "gencert", *CA, "-config=config.json", "a.json")[2], '"code":5500')
    shop.write("subject.json", {"names": [{"OID": {"2.5.4.3": "bad"}}]})
    out = shop.run("cfssl", "sign", *CA, "-config=config.json", "-hostname=good", "ca.csr", "subject.json")[1]
    fields = cert_fields(json.loads(out)["cert"])[0]
    same(fields[HOSTS][1], b"\x30\x06\x82\x04good")
    check(b"bad" not in fields["subject"][1])


@test("a name_whitelist with escapes in brackets, or with (?i), allows the same names as in cfssl")
def whitelist_syntax(scratch):
    both = Both(scratch)
    for expression, good, bad in ((r"^[\w_-]+$", "a_B-1", "a.b"), (r"^[a\-z]+$", "a-z", "b"),
                                  (r"(?i)\A[a-c\.]+\z", "A.b", "D")):
        profile = {"usages": ["any"], "expiry": "1h", "name_whitelist": expression}
        both.write("config.json", {"signing": {"default": profile}})
        for name, expect in (good, both.compare), (bad, both.both_refuse):
            both.write("subject.json", {"CN": name})
            expect("sign", *CA, "-config=config.json", "ca.csr", "subject.json")


@test("-remote without a port uses 8888 only if it has no scheme, as cfssl does")
def remote_port(scratch):
    both = Both(scratch)
    both.make("server", {"CN": "server", "hosts": ["127.0.0.1"]}, *CA)
    both.write("c.json", {"signing": {"default": {"usages": ["any"], "expiry": "1h", "auth_key": "k"}},
                          "auth_keys": {"k": {"type": "standard", "key": Signer.KEY}}})
    lab = Lab(scratch)  # has its own network, for the fixed ports
    for scheme, flags in (("", "-port 8888"), ("http://", "-port 80"),
                          ("https://", "-port 443 -tls-cert server.pem -tls-key server-key.pem")):
        server = lab.start(f"env -C {scratch.path} moat cfssl serve {' '.join(CA)} -config=c.json {flags}")
        server.logs("Now listening")
        for program in both.theirs, "cfssl":
            info = both.answer(program, "info", f"-remote={scheme}127.0.0.1", "-tls-remote-ca=ca.pem")
            same(info["certificate"].strip(), both.read("ca.pem").strip())
        server.kill()


@test("gencrl accepts serial numbers as cfssl and OpenSSL print them, and refuses an ambiguous one")
def serial_numbers(scratch):
    shop = Shop(scratch)
    shop.write("ca.json", {"CN": "Root"})
    same(shop.shell("cfssl gencert -initca ca.json | cfssljson -bare ca")[0], 0)
    command = "cfssl gencrl serials ca.pem ca-key.pem"
    shop.write("serials", "\ufeffserial=1000\r\n5A3F01\n\n255\n0x11\n01:02\n")
    listed = shop.shell(command + " | base64 -d | openssl crl -inform der -noout -text")[1]
    found = [line.split()[-1] for line in listed.splitlines() if "Serial Number" in line]
    same(sorted(found), ["0102", "1000", "11", "5A3F01", "FF"])
    for text, hint in ("100A\n1009\n", "serials:2: \"1009\" could be decimal"), ("x\n", "openssl x509"):
        shop.write("serials", text)
        status, out, said = shop.shell(command)
        same((status, out), (1, ""))
        has(said, hint)


@test("cfssljson prints the version, and writes the same files as the original")
def cfssljson(scratch):
    shop = Shop(scratch)
    for flag in "--version", "-version":
        same(shop.run("cfssljson", flag), shop.run("cfssl", "version"))
    theirs = peer("cfssl-1.6/cfssljson")
    signed = {"success": True, "result": {"certificate": "c", "bundle": {"bundle": "b", "root": "r"}}}
    made = {"success": True, "result": {"certificate": "c", "private_key": "k", "certificate_request": "r"}}
    cases = [(signed, ["-bare"]), (made, []), ({"encrypted_key": "AAAA", "ocspResponse": "QQ=="}, ["-bare"])]
    for i, (answer, flags) in enumerate(cases):
        written = []
        for program in "cfssljson", theirs:
            folder = scratch.sub(f"{i}-{len(written)}")
            os.mkdir(folder)
            same(shop.run(program, *flags, folder + "/a", input=json.dumps(answer).encode())[0], 0)
            written.append(shop.shell(f"cd {folder} && grep . *"))
        same(written[0], written[1])


def make_cas(both):
    """Two roots; an intermediate CA that both have signed, and one below it."""
    sub = {"usages": ["cert sign"], "expiry": "9000h", "ca_constraint": {"is_ca": True}}
    leaf = {"usages": ["server auth"], "expiry": "2000h"}
    profiles = {
        "sub": sub,
        "longer": {**sub, "expiry": "12000h"},
        "last": {**sub, "ca_constraint": {"is_ca": True, "max_path_len_zero": True}},
        "old": {**sub, "backdate": "9001h"},
        "soon": {**leaf, "expiry": "24h", "ocsp_url": "http://ocsp.example", "crl_url": "http://crl.example"},
        "expired": {**leaf, "backdate": "2001h"},
        "copy": {**sub, "copy_extensions": True},
    }
    both.write("config.json", {"signing": {"default": leaf, "profiles": profiles}})

    def by(name, profile=""):
        return [f"-ca={name}.pem", f"-ca-key={name}-key.pem", "-config=config.json", "-profile=" + profile]

    both.make("rsa", {"CN": "RSA root", "key": {"algo": "rsa", "size": 2048}}, "-initca")
    both.make("sub", {"CN": "Sub"}, *by("ca", "sub"))
    for name, signer, profile in ("cross", "rsa", "longer"), ("last", "ca", "last"), ("old", "ca", "old"):
        both.write(name + ".pem", both.answer(both.theirs, "sign", *by(signer, profile), "sub.csr")["cert"])
    both.make("low", {"CN": "Low", "key": {"algo": "ed25519"}}, *by("sub", "sub"))
    names = [{"C": "US", "O": "One", "E": "a@example.com"}]
    both.make("a", {"CN": "a", "hosts": ["a", "b.example", "10.0.0.1"], "names": names}, *by("sub"))
    both.make("deep", {"CN": "deep", "key": {"algo": "ed25519"}}, *by("low"))
    both.make("soon", {"hosts": ["soon"]}, *by("ca", "soon"))
    both.make("expired", {"CN": "expired"}, *by("ca", "expired"))
    only_x = {"id": [2, 5, 29, 30], "critical": True, "value": "MAegBTADggF4"}  # name constraints
    both.make("limited", {"CN": "Limited", "extensions": [only_x]}, *by("ca", "copy"))
    both.make("outside", {"CN": "y", "hosts": ["y"]}, *by("limited"))
    both.make("odd", {"CN": "odd", "extensions": [{**CUSTOM, "critical": True}]}, *by("ca", "copy"))


def bundle_words(both, certs, roots, intermediates, *flags):
    for name, files in ("in", certs), ("roots", roots), ("subs", intermediates):
        both.write(name, "".join(both.read(one + ".pem") for one in files.split()))
    return ["bundle", "-cert=in", "-ca-bundle=roots", "-int-bundle=subs", *flags]


@test("bundle prints the same JSON and fails with the same codes")
def bundles(scratch):
    both = Both(scratch)
    make_cas(both)
    cases = [
        ("a", "ca", "sub", "-key=a-key.pem"),
        ("a sub", "ca", ""),
        ("ca sub a", "ca", ""),
        ("a cross", "ca rsa", "sub"),
        ("a", "sub ca", "sub"),
        ("a", "ca", "old sub"),
        ("deep", "ca rsa", "low sub cross"),
        ("deep", "rsa ca", "cross low sub"),
        ("soon", "ca", ""),
        ("sub", "ca", ""),
    ]
    for case in cases:
        for flavor in "ubiquitous", "optimal", "force":
            words = bundle_words(both, *case, "-flavor=" + flavor)
            ours, theirs = both.answer("cfssl", *words), both.answer(both.theirs, *words)
            for one in ours, theirs:
                one["hostnames"].sort()
            same(list(ours.items()), list(theirs.items()), f"{case} {flavor}")
    for case in (
        ("a", "ca", ""),
        ("a", "rsa", "sub"),
        ("a", "", "sub"),
        ("a", "ca", "old"),
        ("deep", "ca", "low last"),
        ("expired", "ca", ""),
        ("outside", "ca", "limited"),
        ("odd", "ca", ""),
        ("ca", "ca", ""),
        ("a ca", "ca", "", "-flavor=force"),
        ("a", "ca", "sub", "-key=ca-key.pem"),
        ("a", "ca", "sub", "-key=missing"),
        ("a", "ca", "sub", "-key=a.json"),
        ("", "ca", "sub"),
        *[("a", "ca", "sub", f"-{flag}={name}")
          for flag in ("cert", "ca-bundle", "int-bundle") for name in ("missing", "a.json")],
        ("a", "ca", "sub", "-ca-bundle="),
        ("a", "ca", "sub", "-cert="),
    ):
        both.both_refuse(*bundle_words(both, *case))
    has(both.both_refuse(*bundle_words(both, "a", "ca", "")), "CN=Sub", "-int-bundle")
    line = "SSL_CERT_FILE=ca.pem cfssl bundle -cert - -int-bundle sub.pem <a.pem | cfssljson -bare a"
    same(both.shell(line)[0], 0)
    same(both.read("a-bundle.pem"), (both.read("a.pem") + both.read("sub.pem")).strip())


def ask(signer, method, route, body=None, context=None):
    port = int(signer.url.split(":")[2])
    if context:
        connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=20, context=context)
    else:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    try:
        connection.request(method, "/api/v1/cfssl/" + route, body and json.dumps(body))
        answer = connection.getresponse()
        text = answer.read()
        return json.loads(text) if answer.status == 200 else answer.status
    finally:
        connection.close()


def authenticated(request):
    text = json.dumps(request).encode()
    token = hmac.digest(bytes.fromhex(Signer.KEY), text, hashlib.sha256)
    return {"token": base64.b64encode(token).decode(), "request": base64.b64encode(text).decode()}


@test("serve answers health and bundles as the original; -remote keeps the subject and tries each server")
def served(scratch):
    both = Both(scratch)
    both.make("a", {"CN": "a", "hosts": ["a"], "names": [{"E": "a@example.com"}]}, *CA)
    request = authenticated({"certificate_request": both.read("a.csr"), "profile": "p", "bundle": True})
    for flags in ["-disable=info"], ["-ca-bundle=ca.pem", "-int-bundle=ca.pem"]:
        answers = []
        for server in "cfssl", both.theirs:
            signer = Signer(both, server, *flags)
            signed = ask(signer, "POST", "authsign", request)
            bundle = signed["result"].get("bundle", {})
            info = ask(signer, "POST", "info", {"profile": "p"})
            answers.append([ask(signer, "GET", "health"), signed["messages"], list(bundle), info])
            config = json.loads(both.read("client.json"))
            config["remotes"]["r"] = f"http://127.0.0.1:{free_port()},{signer.url}"
            both.write("client.json", config)
            ours = both.compare("sign", "-config=client.json", "-profile=p", "a.csr")[0]
            has(repr(cert_fields(ours["cert"])[0]["subject"]), "a@example.com")
        same(answers[0], answers[1])


@test("serve with -mutual-tls-cn and -min-tls-version serves only the clients that meet both")
def client_names(scratch):
    shop = Shop(scratch)
    shop.write("a.json", {"hosts": ["127.0.0.1"]})
    same(shop.shell("cfssl gencert -initca -cn=Root a.json | cfssljson -bare ca")[0], 0)
    for name in "good", "bad":
        same(shop.shell(f"cfssl gencert {' '.join(CA)} -cn={name} a.json | cfssljson -bare {name}")[0], 0)
    flags = ["-tls-cert=good.pem", "-tls-key=good-key.pem", "-mutual-tls-ca=ca.pem", "-mutual-tls-cn=^good$"]
    signer = Signer(shop, "cfssl", *flags, "-min-tls-version=1.3", scheme="https")

    def is_served(name, version):
        context = tls_client_context(scratch.sub("ca.pem"))
        context.load_cert_chain(scratch.sub(name + ".pem"), scratch.sub(name + "-key.pem"))
        context.maximum_version = version
        try:
            return ask(signer, "GET", "health", context=context)["success"]
        except (ConnectionError, ssl.SSLError):
            return False

    new, old = ssl.TLSVersion.TLSv1_3, ssl.TLSVersion.TLSv1_2
    same([is_served("good", new), is_served("bad", new), is_served("good", old)], [True, False, False])
