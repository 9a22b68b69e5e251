"""Random access files: what `moat probe ssh://` measures equals what `moat access test` computes, and
each right that is planted on the server is found.

MOAT_ACCESS_FILES files are tried on each server, from the seed MOAT_ACCESS_FIRST on."""

import random
import re
from pathlib import Path

from harness import by_tier, knob, same, test
from probed_ssh import Report
from sshlab import Lab

FILES, FIRST = knob("MOAT_ACCESS_FILES", by_tier(12, soak=1000)), knob("MOAT_ACCESS_FIRST", 1)
BATCH = 20
ACCOUNTS, KEYS = ("tun", "web"), ("k0", "k1", "k2")
# All hosts are the lab's own loopback interface.
HOSTS = "localhost", "localhost", "127.0.0.1", "[::1]", "127.0.0.5", "server", "Hub"
PORTS = "2379", "2380", "5432", "8001", "8002"
SOCKETS = "unix:/run/a.sock", "unix:/run/b.sock"
OUT = "/etc/ssh/generated"
UNNAMED = "7777"  # a port that no file has


def random_reach(rng, is_hub):
    """An entry of `reach:`. Only the hub can enforce sockets, networks and accounts."""
    host, port = rng.choice(HOSTS), rng.choice(PORTS)
    rare = [f"{host}:*", f"*:{port}"]
    if is_hub:
        rare += [rng.choice(SOCKETS), f"127.0.9.*:{port}", f"{rng.choice(ACCOUNTS)}/localhost:{port}"]
    return rng.choice(rare) if rng.random() < 0.25 else f"{host}:{port}"


def random_listen(rng, is_hub):
    """An entry of `listen:`."""
    port = rng.choice(PORTS)
    rare = ["localhost:*", *(SOCKETS if is_hub else ())]
    return rng.choice(rare) if rng.random() < 0.15 else rng.choice([port, f"localhost:{port}"])


class Trial:
    """One file on one server. Each user has one key, which has the user's name."""

    def __init__(self, lab, is_hub, seed):
        self.lab, self.is_hub, self.rng = lab, is_hub, random.Random(seed)
        self.accounts = {name: self.rng.choice(ACCOUNTS) for name in KEYS[:self.rng.randint(1, len(KEYS))]}
        self.text = f"# seed {seed}\nusers:\n" + "".join(map(self._user, self.accounts))
        self.server = None
        lab.write("access.yaml", self.text)
        lab.sh(f"rm -rf {OUT}; moat access ssh access.yaml --for {'hub' if is_hub else 'sshd'} --out {OUT}")

    def _user(self, name):
        lists = ""
        sizes = self.rng.choice([(1, 0), (0, 1), (3, 0), (1, 1), (2, 2), (4, 1)])
        for word, entry, size in zip(("reach", "listen"), (random_reach, random_listen), sizes):
            if size:
                lists += f", {word}: {sorted({entry(self.rng, self.is_hub) for _ in range(size)})}"
        return f"  {name}: {{ssh: {{account: {self.accounts[name]}, key: .ssh/{name}.pub{lists}}}}}\n"

    def serve(self):
        """Start the server again, so that it has certainly read the files."""
        if self.server:
            self.server.kill()
        include = f"Include {OUT}/sshd_config"
        self.server = (self.lab.hub(include, options=f"--policy {OUT}/policy.yaml") if self.is_hub
                       else self.lab.sshd("Subsystem sftp internal-sftp", include))

    def probe(self, name, more=""):
        """With the user's key."""
        url = f"ssh://{self.accounts[name]}@server"
        return Report(self.lab, f"{url} -i .ssh/{name} --access access.yaml {more}")

    def compare(self):
        """Turn each measured forward into a test of the file. Returns the reports."""
        reports = {name: self.probe(name) for name in self.accounts}
        tests = []
        for name, report in reports.items():
            same((report.status, report.named("missing")), (0, set()), self.text + report.text)
            for finding in filter(re.compile(r"(reach|listen) [^* ]+$").match, report.findings):
                allowed = report.verdict(finding) == "allowed"
                # `moat access test` follows the hub, where a key also reaches its own tunnel endpoints.
                port = finding.rpartition(":")[2]
                own = {f"listen localhost:{port}", "listen localhost:*"} & report.named("allowed")
                if not (finding.startswith("reach") and own and not allowed):
                    tests.append(f"- {{user: {name}, {'can' if allowed else 'cannot'}: '{finding}'}}\n")
        if tests:
            self.lab.write("measured.yaml", self.text + "tests:\n" + "".join(tests))
            status, out, err = self.lab.run("moat access test measured.yaml")
            same(status, 0, self.text + "".join(tests) + out + err)
        return reports

    def edit(self, file, pattern, replacement):
        """Change a generated file."""
        path = Path(OUT, file)
        path.write_text(re.sub(pattern, replacement, path.read_text("utf-8"), flags=re.M), "utf-8")

    def edit_key(self, name, pattern, replacement):
        """Change the options of the user's key."""
        self.edit(self.accounts[name] + ".authorized_keys", f"^.* {name}$",
                  lambda line: re.sub(pattern, replacement, line[0]))

    def plant_forward(self, name, finding):
        """Allow one more forward, past sshd's second barrier too."""
        action, address = finding.split()
        option = "permitopen" if action == "reach" else "permitlisten"
        if self.is_hub and action == "reach" and self.rng.random() < 0.3:
            key = self.lab.sh(f"ssh-keygen -lf .ssh/{name}.pub").split()[1]
            grant = f"grants:\n  - {{endpoint: '{address}', to: 'key:{key}'}}\n"
            had_grants = re.search("^grants:", Path(OUT, "policy.yaml").read_text("utf-8"), re.M)
            self.edit("policy.yaml", r"^grants:.*\n" if had_grants else r"\A(?:.|\n)*", grant)
            return
        self.edit_key(name, f',{option}="none"', "")
        self.edit_key(name, "^restrict,", f'restrict,{option}="{address}",')
        self.edit("sshd_config", r"^ *(PermitOpen|PermitListen|AllowTcpForwarding) .*\n", "")

    def plant(self, name, report):
        """Give the user's key one more right. Returns the finding, and flags for the probe."""
        denied = sorted(f for f in report.named("denied")
                        if re.match(r"(reach|listen) \S+$", f) and "unix:" not in f and ".*" not in f)
        unnamed = [f"reach 127.0.0.6:{UNNAMED}"]
        if "listen localhost:*" in denied:
            unnamed.append(f"listen localhost:{UNNAMED}")
        kinds = ["named", "named", "unnamed"] + ([] if self.is_hub else ["restrict", "socket"])
        kind = self.rng.choice(kinds)
        if kind == "restrict":
            self.edit_key(name, 'restrict,port-forwarding,command="false",', "")
            self.edit("sshd_config", r"^ *(MaxSessions|ForceCommand) .*\n", "")
            return "exec", ""
        if kind == "socket":
            self.edit("sshd_config", r"^ *Allow(StreamLocal|Tcp)Forwarding .*\n", "")
            return "listen unix:*", ""
        finding = self.rng.choice(unnamed if kind == "unnamed" else denied)
        self.plant_forward(name, finding)
        return finding, "--" + finding if UNNAMED in finding and not self.is_hub else ""


def random_files(scratch, is_hub, seeds):
    """The whole comparison for one kind of server."""
    lab = Lab(scratch, *ACCOUNTS)
    for name in KEYS:
        lab.key("root", name)
    for seed in seeds:
        trial = Trial(lab, is_hub, seed)
        trial.serve()
        reports = trial.compare()
        name = trial.rng.choice(sorted(reports))
        finding, flags = trial.plant(name, reports[name])
        trial.serve()
        report = trial.probe(name, flags)
        same((report.status, report.verdict(finding)), (1, "excess"), f"{trial.text}{finding}: {report.text}")
        trial.server.kill()


def register():
    """One test for each batch of seeds, so that no test reaches the runner's time limit."""
    for first in range(FIRST, FIRST + FILES, BATCH):
        seeds = range(first, min(first + BATCH, FIRST + FILES))
        for server in ("the hub", "sshd"):
            title = f"random files {seeds[0]} to {seeds[-1]} on {server}"
            test(f"{title}: probe agrees with access test, and finds each planted right")(
                lambda scratch, case=(server != "sshd", seeds): random_files(scratch, *case))


register()
