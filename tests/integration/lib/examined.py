"""A machine of its own on which servers are misconfigured, examined by `moat doctor`, and fixed."""

import json
import shlex
from pathlib import Path

import pb
from harness import Failure, check, same, wait_for
from sshlab import Lab

READY = "ready to serve client requests"
CONFIG = "/home/ann/my server/moat.yaml"  # the space must survive every suggested command
SECURE = """client-transport-security:
  cert-file: tls/server.pem
  key-file: tls/server.key
  trusted-ca-file: tls/ca.pem
  client-cert-auth: true
  crl-file: tls/crl.pem
listen-client-urls: https://127.0.0.1:2379
advertise-client-urls: https://127.0.0.1:2379
"""
QUIET = "data-dir: data\nauto-compaction-retention: 1h\nlog-format: json\n"

FINDING = pb.Message(id=(1, str), warning=(2, bool), where=(3, str), cause=(4, str), fix=(6, str))
REFUSAL = pb.Message(address=(1, str), error=(2, str), help=(3, str))
LINK = pb.Message(name=(2, str), connected=(3, bool), error=(4, str), refused=(5, REFUSAL))
DIAGNOSIS = pb.Message(name=(2, str), time_ns=(3, int), findings=(4, [FINDING]), retention=(6, int),
                       quota=(7, int), peers=(8, [LINK]), refused=(9, [REFUSAL]))


class Machine:
    """The accounts are root, ann, moat and etcd. The machine's own address is 10.0.0.1."""

    def __init__(self, scratch):
        self.lab = Lab(scratch, "ann", "moat", "etcd")
        self.lab.needs("openssl", "curl")
        self.sh = self.lab.sh
        self.sh("ip address add 10.0.0.1/32 dev lo")
        self.sh("mkdir -m 777 /run/ca")
        self.sh("mkdir 'my server' tls", "ann")
        self.report = {}

    def authority(self, name="ca"):
        """A CA with an empty revocation list. Its key is where no rule looks for it."""
        self.lab.write("/run/ca/conf", "[ca]\ndefault_ca=d\n[d]\ndatabase=/run/ca/index\ndefault_md=sha256\n")
        self.sh(f"""touch /run/ca/index
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} -days 900 \
                -keyout /run/ca/{name} -out tls/{name}.pem &&
            openssl ca -config /run/ca/conf -cert tls/{name}.pem -keyfile /run/ca/{name} -gencrl \
                -crldays 900 -out tls/crl.pem""", "ann")

    def sign(self, name="server", names="IP:127.0.0.1", more="", authority="ca"):
        """A certificate for 90 days, in ann's directory tls."""
        self.sh(f"""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} \
            -keyout tls/{name}.key -out tls/{name}.pem -CA tls/{authority}.pem -CAkey /run/ca/{authority} \
            -days 90 -addext basicConstraints=CA:FALSE -addext subjectAltName={names} {more}""", "ann")

    def configure(self, text):
        self.lab.write(CONFIG, text, "ann")

    def serve(self, line=f"moat server --config-file '{CONFIG}'", user="ann", **environment):
        return self.lab.start(line, user, **environment).logs(READY)

    def findings(self, flags="", user="ann", **environment):
        """The findings about this machine, by identifier."""
        status, out, err = self.lab.run(f"moat doctor -w json {flags}", user, **environment)
        check(status in (0, 1), "exit status", status, err)
        self.report = json.loads(out)
        return {finding["id"]: finding for finding in self.report["findings"]}

    def finds(self, wanted, *parts, flags="", user="ann", **environment):
        found = self.findings(flags, user, **environment)
        if wanted not in found or not all(part in json.dumps(found[wanted]) for part in parts):
            raise Failure(f"wanted {wanted} with {parts}, but got:\n{json.dumps(self.report, indent=1)}")
        return found[wanted]

    def lacks(self, *unwanted, flags="", user="ann", **environment):
        found = self.findings(flags, user, **environment)
        same([found[name] for name in unwanted if name in found], [])

    def cures(self, wanted, *parts, flags="", user="ann"):
        """The finding appears, and is gone once its fix has been pasted into a shell."""
        finding = self.finds(wanted, *parts, flags=flags, user=user)
        self.sh(finding["fix"], user)
        self.lacks(wanted, "config-refused", flags=flags, user=user)
        return finding

    def diagnose(self, url="http://127.0.0.1:2379", flags=""):
        """Call Inspect/Diagnose. Return the response, or the status message of a failure."""
        headers = self.sh(f"""printf '\\0\\0\\0\\0\\0' | curl -s --http2-prior-knowledge --data-binary @- \
            -H content-type:application/grpc -D - -o /run/ca/reply {flags} \
            {url}/moatpb.Inspect/Diagnose""", "ann")
        if "grpc-status: 0" not in headers:
            return headers
        return DIAGNOSIS.decode(Path("/run/ca/reply").read_bytes()[5:])

    def diagnosis_when(self, condition, url):
        def attempt():
            if self.lab.run(f"curl -s -m 5 {url}/version")[0] != 0:
                return None
            found = self.diagnose(url)
            return not isinstance(found, str) and condition(found) and found

        return wait_for(attempt, 30, "the diagnosis of " + url)


FILE = "--config-file " + shlex.quote(CONFIG)
