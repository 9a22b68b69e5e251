"""The named differences between `moat tunnel` and ssh. moat-tunnel(1) lists the same names.

Each has a pattern for what moat says when it refuses something that ssh accepts, or None if the comparison
itself allows for it."""

import re
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[3]

KNOWN = {
    "algorithms": r"selects no supported algorithm|no matching host key type",
    "defaults": None,
    "unsupported": r"does not support connection sharing|ProxyUseFdpass is not supported",
    "early-errors": r"jumphost loop|is not set|is not a supported token"
                    r"|must specify a subsystem|for a jump host",
    "ssh-bugs": None,
    "tilde": r"does not expand ~",
    "lenient": None,
    "key-order": None,
    "stricter-trust": r"moat cannot use the listed key|revokes|signed with SHA-1|Port forwarding is disabled"
                      r"|(for the IP address|HAS CHANGED)[\s\S]*"
                      r"(host's certificate is signed|Certificate invalid)",
    "openssh-10": r"not permitted by HostkeyAlgorithms|Certificate invalid: the certificate does not list"
                  r"|UserKnownHostsFile is none",
}

# The keywords whose defaults differ, or depend on how ssh was built.
DEFAULTS = {"serveraliveinterval", "requiredrsasize", "identityfile", "globalknownhostsfile"}


def excuse(said, *names):
    """The first of these differences that explains moat's refusal, or None."""
    return next((name for name in names if re.search(KNOWN[name], said)), None)


def in_manual():
    """The names that the man page lists."""
    page = (CHECKOUT / "man/moat-tunnel.1.md").read_text("utf-8")
    section = page.split("# DIFFERENCES FROM SSH\n")[1].split("\n## ")[0]
    return re.findall(r"^- `([a-z0-9-]+)`:", section, re.M)


def honoured():
    """The keywords of ssh_config that moat honours, from its table."""
    source = (CHECKOUT / "src/ssh/config/client_keywords.c").read_text("utf-8")
    return set(re.findall(r'^    \{"(\w+)", KIND_', source, re.M)) - {"ProxyURL"}
