"""Members that find each other by a domain's SRV records, from a real resolver and one that lies."""

import os

from certificates import Certificates
from cluster import Etcd
from discovery_lab import Seekers, says
from harness import check, has, same, test, wait_for
from host_trust import UNBOUND
from names import Names
from proxies import Proxy
from sshlab import Lab

PLAIN = "_etcd-server._tcp."
SECURE = "_etcd-server-ssl._tcp."
HERE = {"A": ["127.0.0.1"]}


def port_of(member):
    """That of its peer URL."""
    return int(member.peer_url.rsplit(":", 1)[1])


def records_of(cluster, service, domain):
    """A record and an address for each member."""
    hosts = {f"{member.name}.{domain}": port_of(member) for member in cluster.members}
    servers = [(0, 0, port, host) for host, port in hosts.items()]
    return {service + domain: {"SRV": servers}, **{host: HERE for host in hosts}}


@test("members begin by SRV records with etcd's IDs, and one more joins by them (D4)")
def by_records(scratch):
    flags = ["--discovery-srv", "one.test", "--discovery-srv-name", "blue"]
    flags += ["--initial-cluster-token", "t"]
    service = "_etcd-server-blue._tcp."
    real = Seekers(scratch, 2, *flags, kind=Etcd)
    names = Names(scratch, records_of(real, service, "one.test"))
    wanted = real.start().ids(), real.ctl()("member", "list")
    real.kill()
    ours = Seekers(scratch, 2, *flags, places=real).start()
    ours.client(ours.members[0]).put(b"a", b"1")
    same(ours.ids(), wanted[0])
    has(ours.ctl()("member", "list"), *(line.split(", ")[3] for line in wanted[1].splitlines()))

    proxy = Proxy(scratch, [], *flags).up()
    wait_for(lambda: len(proxy.endpoints()) == 2, 60, "a proxy to find them")

    ctl = ours.ctl()
    ours.places = []
    third = ours.make()
    ours.introduce(third, [])
    has(third.sentence(), 'cannot find local etcd member "m3" in SRV records')
    names.records.update(records_of(ours, service, "one.test"))
    add = ["member", "add", "m3", "--peer-urls", f"http://m3.one.test:{port_of(third)}"]
    wait_for(lambda: ctl.run(*add)[0] == 0, 60, "the members to have been connected for a while")
    third.flags += ["--initial-cluster-state", "existing"]
    ours.start_member(third)
    ours.same_data()

    first = ours.members[0]
    first.stop()
    os.truncate(first.log_path, 0)
    names.asked.clear()
    ours.start_member(first)
    same(ours.client(first).value(b"a"), b"1")
    check("SRV" not in dict(names.asked) and "without_effect" not in first.log(), first.log())


@test("a name server that is silent, fails or lies begins no cluster, and a signal ends the wait")
def bad_answers(scratch):
    cluster = Seekers(scratch, 1)
    member = cluster.members[0]
    own = member.flags
    names = Names(scratch, {
        **records_of(cluster, PLAIN, "silent.test"), SECURE + "silent.test": "silence",
        **records_of(cluster, PLAIN, "failed.test"), SECURE + "failed.test": None,
        **records_of(cluster, SECURE, "secure.test"),
        PLAIN + "odd.test": {"SRV": [(0, 0, port_of(member), "a,b=c.test")]},
    })
    member.environment = {"RES_OPTIONS": "timeout:2 attempts:1"}
    querying = "error querying DNS SRV records for _etcd-server"
    for domain, *said in (
        ("silent.test", querying, f"on {names.address}:53: i/o timeout"),
        ("failed.test", querying, "server misbehaving"),
        ("missing.test", querying, "no such host"),
        ("odd.test", querying, "invalid names"),
        ("secure.test", f"has scheme mismatch with expected peer {member.peer_url}"),
    ):
        member.flags = [*own, "--discovery-srv", domain]
        has(member.sentence(), *said)
    member.environment = {"RES_OPTIONS": "timeout:30 attempts:5"}
    member.flags = [*own, "--discovery-srv", "silent.test"]
    os.truncate(member.log_path, 0)
    says(member.spawn(), "discovery.begins")
    member.stop()
    check(not os.path.exists(member.data))


@test("a peer that SRV records name must have the domain in its certificate, CA file or not (D5)", tier="ci")
def domain_rule(scratch):
    made = Certificates(scratch)
    cluster = Seekers(scratch, 2, "--discovery-srv", "one.test.", "--peer-trusted-ca-file",
                      made.file("ca.pem"), scheme="https")
    Names(scratch, records_of(cluster, SECURE, "one.test"))
    for member in cluster.members:
        made.sign(member.name, f"DNS:{member.name}.one.test,IP:127.0.0.1")
        member.flags += [flag.replace("--", "--peer-", 1) for flag in made.pair(member.name)]
        member.start(ready=False)
    first = cluster.members[0]
    says(first, "the server's certificate is not valid for one.test")
    first.stop()
    os.truncate(first.log_path, 0)
    says(first.spawn(), "the server's certificate is not valid for one.test")  # also after a restart
    first.logs("--discovery-srv-require-domain=false")
    for member in cluster.members:
        member.stop()
        member.flags.append("--discovery-srv-require-domain=false")
    cluster.start()
    for member in cluster.members:
        member.flags.remove("--discovery-srv-require-domain=false")
    for member in cluster.members:
        member.stop()
        made.sign(member.name, f"DNS:{member.name}.one.test,DNS:one.test,IP:127.0.0.1")
    cluster.start()


@test("the log and ctl --debug say whether unbound has validated the records, and forged ones begin nothing")
def dnssec(scratch):
    lab = Lab(scratch)
    lab.needs("unbound", "ldns-signzone")

    def zone(name, *domains):
        head = f"$TTL 60\n{name} IN SOA ns. admin. 1 60 60 60 60\n{name} IN NS ns.\n"
        # From a file unbound proves that a name is missing only below a name that has records.
        return head + "".join(f"_tcp.{domain}. IN TXT x\n"
                              f"{PLAIN}{domain}. IN SRV 0 0 2380 one.{domain}.\n"
                              f"_etcd-client._tcp.{domain}. IN SRV 0 0 2379 one.{domain}.\n"
                              f"one.{domain}. IN A 127.0.0.1\n" for domain in domains)

    lab.write("root", zone(".", "good.example", "forged.example"))
    lab.write("plain", zone("plain.", "plain"))
    lab.sh("key=$(ldns-keygen -a ECDSAP256SHA256 -k .) && ldns-signzone root $key && cp $key.ds anchor")
    lab.write("root.signed", f"{PLAIN}forged.example. 60 IN SRV 0 0 2381 one.plain.\n", mode="a")
    lab.write("/etc/nsswitch.conf", "hosts: files dns\n")
    lab.start("unbound -d -c " + lab.write("unbound.conf", UNBOUND)).logs("start of service")
    line = "moat server --initial-advertise-peer-urls http://127.0.0.1:2380 --discovery-srv "
    for domain, options, verdict in (("good.example", "trust-ad", "validated"),
                                     ("good.example", "edns0", '"not validated"'),
                                     ("plain", "trust-ad", '"not validated"')):
        lab.write("/etc/resolv.conf", f"nameserver 127.0.0.1\noptions {options}\n")
        member = lab.start(f"{line}{domain} --data-dir {domain}-{options}")
        member.logs(f"dnssec={verdict}", f"default=http://one.{domain}:2380", "ready to serve")
        said = f"moat: the SRV records of {domain} are {verdict.strip(chr(34))} by DNSSEC\n"
        for words in ("get a", "ls"):  # of API 3, and of API 2
            ctl = f"moat ctl --discovery-srv {domain} --insecure-discovery "
            same(lab.run(ctl + words), (0, "", ""))
            status, out, err = lab.run(ctl + "--debug " + words)
            check((status, out) == (0, "") and said in err, status, out, err)
        member.kill()
    status, _, said = lab.run(line + "forged.example")
    same(status, 1)
    has(said, "error querying DNS SRV records for _etcd-server", "server misbehaving")
