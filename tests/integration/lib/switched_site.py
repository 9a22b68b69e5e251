"""A cluster on the hosts of a hosts.Site that was switched from Debian's etcd.

etcd.service runs moat as the user etcd, with mutual TLS and authentication. The directory pki on the admin
host stands in for the operator's own CA. `moat ctl` on every host is the user root.
"""

from backup_howto import MEMBERS
from harness import has, peer, wait_for
from hosts import Site
from howto import CHECKOUT
from quorum_howto import UNITS, await_voters

SETTINGS = "/etc/etcd/settings"  # instead of /etc/default/etcd, because the hosts share that directory
UNIT = f"""[Service]
Type=notify
User=etcd
UMask=0077
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-{SETTINGS}
ExecStart=/run/host/etcd
"""
ENDPOINTS = ",".join(f"https://{host}:2379" for host in MEMBERS)
LOGIN = (f"export ETCDCTL_ENDPOINTS={ENDPOINTS} ETCDCTL_CACERT=/etc/own-ca/ca.pem "
         "ETCDCTL_CERT=/etc/own-ca/root.pem ETCDCTL_KEY=/etc/own-ca/root-key.pem")


class SwitchedSite(Site):
    """Every command on a host has the operator's ETCDCTL_ variables."""

    def _command(self, name, line):
        return super()._command(name, f"{LOGIN}\n{line}")


def settings(host):
    tls = {"CERT_FILE": "/etc/etcd/cert.pem", "KEY_FILE": "/etc/etcd/key.pem",
           "TRUSTED_CA_FILE": "/etc/own-ca/ca.pem", "CLIENT_CERT_AUTH": "true"}
    values = {"NAME": host, "HEARTBEAT_INTERVAL": 50, "ELECTION_TIMEOUT": 500,
              "LISTEN_CLIENT_URLS": "https://0.0.0.0:2379", "ADVERTISE_CLIENT_URLS": f"https://{host}:2379",
              "LISTEN_PEER_URLS": "https://0.0.0.0:2380",
              "INITIAL_ADVERTISE_PEER_URLS": f"https://{host}:2380",
              "INITIAL_CLUSTER": ",".join(f"{name}=https://{name}:2380" for name in MEMBERS),
              **tls, **{"PEER_" + name: value for name, value in tls.items()}}
    return "".join(f"ETCD_{name}={value}\n" for name, value in values.items())


def install(site, host, program="moat"):
    """Give a host the packages' programs, its settings and its certificate."""
    site.shell.sh(f"scp pki/issued/{host}/cert.pem pki/issued/{host}/key.pem root@{host}:/etc/etcd/")
    site.sh(host, f"cat >{SETTINGS} <<END\n{settings(host)}END\n"
                  "chown -R etcd: /var/lib/etcd /etc/etcd && "
                  f"ln -s {program} /run/host/etcd && ln -s moat /run/host/etcdutl")


def switched_cluster(scratch):
    """Start etcd 3.4, replace its program on each member, and wait for the takeover."""
    peer("etcd-3.4/etcd")
    site = SwitchedSite(scratch, *MEMBERS)
    site.lab.write(f"{UNITS}/etcd.service", UNIT)
    site.lab.sh(f"mkdir -p {UNITS}/multi-user.target.wants && cd {UNITS}/multi-user.target.wants && "
                f"ln -s ../etcd.service && cp {CHECKOUT}/debian/moat.service ..")
    site.shell.sh("moat pki init && moat pki issue root --profile client && mkdir /etc/own-ca\n"
                  "cp pki/ca.pem /etc/own-ca && cp pki/issued/root/cert.pem /etc/own-ca/root.pem\n"
                  "cp pki/issued/root/key.pem /etc/own-ca/root-key.pem\n"
                  f"chmod a+r /etc/own-ca/ca.pem && {LOGIN}")
    for n, host in enumerate(MEMBERS, 1):
        site.shell.sh(f"moat pki issue {host} --profile peer --host {host},10.0.0.{n},10.0.0.1{n}")
        install(site, host, "/run/lab/peers/etcd-3.4/etcd")
    site.on(MEMBERS, "systemctl start etcd")
    wait_for(lambda: all("capabilities for version 3.4" in site.log(h) for h in MEMBERS), 30, "the version")
    site.shell.sh("moat ctl user add root --no-password && moat ctl user grant-role root root\n"
                  "moat ctl auth enable")
    has(site.run("etcd-1", "moat recover report --stop")[2], "has etcd's data")
    site.sh("etcd-1", "systemctl is-active etcd")
    for host in MEMBERS:
        site.sh(host, "ln -sf moat /run/host/etcd && systemctl restart etcd")
        await_voters(site.shell, MEMBERS)
    wait_for(lambda: all("switch.finished" in site.log(host) for host in MEMBERS), 30, "the takeover")
    return site
