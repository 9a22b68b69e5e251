"""The names that all members share: `moat init --san` and `moat pki names`."""

import json

from harness import check, has, same, test
from named_members import HOME, Named


@test("shared names reach present and future members, but no certificate for peers", tier="ci")
def reach(scratch):
    cluster = Named(scratch).form(3, "--san lb.test --san 10.77.0.9")
    check(all(m.presents("lb.test") and m.presents("10.77.0.9") for m in cluster.members), "the first names")
    for changed in (True, False):
        same(json.loads(cluster.pki("names --san new.test,NEW.test --san fd00::9 --remove lb.test -w json")),
             {"changed": changed, "names": ["10.77.0.9", "new.test", "fd00::9"]})
    for member in cluster.members:
        member.awaits_name("new.test")
        check(member.presents("fd00::9") and not member.presents("lb.test"), "the changed names")
        peer = cluster.sh(f"openssl x509 -noout -text -in {member.dir}/data/fixtures/peer/cert.pem")
        check("new.test" not in peer, peer)
        check("server_cert_missing" not in member.log(), member.log())
    cluster.pki("renew b")
    has(cluster.sh("openssl x509 -noout -text -in a/ca/issued/b/server-cert.pem"), "DNS:new.test")


@test("a shared name can be the parent domain of the members, and no member can sign for it")
def parent(scratch):
    cluster = Named(scratch)
    cluster.lab.write("/etc/hosts", "10.77.0.1 a.etcd.test etcd.test\n", mode="a")
    cluster.form(1, "--address a.etcd.test --san etcd.test")
    check(all(map(cluster.members[0].presents, ("etcd.test", "a.etcd.test"))), "both names")
    limits = cluster.sh("openssl x509 -noout -ext nameConstraints -in a/pki/cert.pem")
    check("DNS:a.etcd.test" in limits and "DNS:etcd.test" not in limits, limits)


@test("a peer host and a malformed name are refused as names, and a name is refused as a peer host",
      tier="ci")
def refused(scratch):
    cluster = Named(scratch)
    first, second, _ = cluster.members
    bad = {"10.77.0.1": "peer host", "'*.test'": "wildcard", "0.0.0.0": "wildcard", "lb.test:2379": "port",
           ",".join(f"n{i}.test" for i in range(17)): "at most 16"}
    for name, why in bad.items():
        has(cluster.fails(f"moat init {first.options} --san {name}"), why)
    check(not (HOME / "a/ca").exists(), "a refused init created a CA")
    cluster.form(1, "--san 10.77.0.2")
    for name, why in {**bad, "x.test --remove X.test": "omit one"}.items():
        has(cluster.fails(f"moat pki names --dir a/ca --san {name}"), why)
    same(cluster.pki("names"), "10.77.0.2\n")
    join = f"moat join {second.options} {cluster.invite('--member --ca-dir a/ca')}"
    has(cluster.fails(join), "10.77.0.2 is a shared name")
    has(cluster.pki("names --remove 10.77.0.2"), "no additional names")
    has(cluster.fails(join), "free again after `moat pki rotate-ca`")
    same(cluster.roles(), {"a": "voter"})
    cluster.stop(cluster.programs[0])
    has(cluster.fails("moat init --dir a --san late.test"), "moat pki names --san late.test")


@test("pki names that was interrupted after it stored the name finishes when it is repeated")
def repeated(scratch):
    cluster = Named(scratch).form(1)
    cluster.sh("""flock a/ca/record sed -i 's/^{/{"names":["lb.test"],/' a/ca/cluster""")
    has(cluster.pki("names --san lb.test"), "new certificates")
    cluster.members[0].awaits_name("lb.test")
