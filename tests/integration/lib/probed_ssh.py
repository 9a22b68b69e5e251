"""Runs `moat probe ssh://` in an sshlab.Lab, and reads its report."""

import json

from harness import check, same


class Report:
    """The JSON form of one probe. A finding is named "ACTION" or "ACTION TARGET"."""

    def __init__(self, lab, arguments, user="root", **environment):
        self.status, self.text, errors = lab.run(f"moat probe -w json {arguments}", user, **environment)
        check(self.text, "no report from", arguments, errors)
        self.whole = json.loads(self.text)
        self.findings = {" ".join([f["action"], f.get("target", "")]).strip(): f
                         for f in self.whole["findings"]}
        same(len(self.findings), len(self.whole["findings"]), "a finding is repeated: " + self.text)

    def named(self, verdict):
        """The names of the findings with this verdict."""
        return {name for name, f in self.findings.items() if f["verdict"] == verdict}

    def verdict(self, name):
        """Of one finding, which must be there."""
        check(name in self.findings, "no finding", name, self.text)
        return self.findings[name]["verdict"]

    def detail(self, name):
        """The cause and the fix of one finding."""
        return self.findings[name].get("detail", "")

    def passes(self):
        """Fail unless the probe is complete and agrees with the file in both directions."""
        same((self.status, self.named("missing")), (0, set()), self.text)
        return self

    def flags(self, *names):
        """Fail unless exactly these rights are in excess."""
        same((self.status, sorted(self.named("excess"))), (1, sorted(names)), self.text)
        return self
