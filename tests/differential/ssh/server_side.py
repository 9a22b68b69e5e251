"""Whatever the running hub admits with some files, the running sshd admits, too, and the other way round.

A case is a few traits (server_values.py), the logins that show their effect, and --strict-openssh or not.
Every third seed has one trait alone, each in its turn. Those show that every keyword reaches both outcomes.
"""

import os
import random
import sys
from collections import Counter, defaultdict
from pathlib import Path

import harness
import server_rules

# cryptography is among the peers if the system lacks it.
sys.path.append(os.path.abspath(harness.PEERS) + "/ssh-others/usr/lib/python3/dist-packages")
# pylint: disable=wrong-import-position
try:
    import server_known
    from server_lab import ALIASES, STARTS, UNBINDABLE, Bench, Case, Login
    from server_values import CONDITIONS, TRAITS
except ModuleNotFoundError as error:
    if str(error.name).startswith("server_"):
        raise
    raise harness.LeftOut(f"{error}: see tools/peers") from error

FAILURES_MAX = harness.knob("MOAT_FAILURES_MAX", 5)
LOGINS_MAX = 4  # of a case with several traits
THOROUGH_CASES = 3 * len(TRAITS)
SOURCES = [{"source": "127.0.0.2"}, {"source": "::1", "target": "::1"},
           {"source": "fe80::1%lo", "target": "fe80::1%lo"}]
VARIANTS = {
    "": [{}],
    "user": [{"user": user} for user in ("ann", "root", "bob", "lone", "ghost")],
    "address": [{}, *SOURCES],
    "target": [{}, {"target": "127.0.0.3"}, {"port": 2222}, *SOURCES[1:]],
    "key": [{"key": key} for key in ("ed", "ca", "trusted", "ecdsa", "rsa", "rsa rsa-sha2-512", "rsa ssh-rsa",
                                     "rsa1024")],
    "certificate": [{"key": "ca"}, {"key": "trusted"}],
    "certified address": [{"key": "trusted"}, *({"key": "ca", **source} for source in SOURCES)],
    "token": [{"key": "sk", "token": flags} for flags in (0, 1, 5)],
    "tries": [{"tries": tries} for tries in ((), ("none",), ("none", "none"), ("key",), ("nosuch",),
                                             ("none", "key", "key"))],
}
IMPLIED = {"principals": "AuthorizedPrincipalsFile .ssh/principals",
           "revoked": "RevokedKeys /etc/ssh/revoked", "krl": "RevokedKeys /etc/ssh/revoked"}
NOT_IN_STRICT_MODE = ("own-options", "one-name")
GLOBAL_ONLY = """Port AddressFamily ListenAddress HostKey HostCertificate KexAlgorithms HostKeyAlgorithms
Ciphers MACs PidFile LoginGraceTime TCPKeepAlive MaxStartups PerSourceMaxStartups PerSourceNetBlockSize
StrictModes absent syntax""".split()


def arrange(traits, seed):
    """The lines of sshd_config and of two included files. Without a seed, all are in the first."""
    files = {name: ([], []) for name in ("sshd_config", "first.conf", "inner.conf")}  # global lines, blocks
    for trait in traits:
        rng = random.Random(f"{seed} {trait}")  # so that a trait stays in place while others are removed
        name = rng.choice(["sshd_config"] * 3 + ["first.conf", "inner.conf"]) if seed else "sshd_config"
        can_match = trait.keyword.split()[0] not in GLOBAL_ONLY
        name = "first.conf" if name == "inner.conf" and not can_match else name
        if trait.place == "match":
            files[name][1].append(trait.value)
        elif trait.place == "config" and seed and can_match and rng.random() < 0.4:
            files[name][1].append(f"Match {rng.choice(CONDITIONS)}\n{trait.value}")
        elif trait.place == "config":
            files[name][0].append(trait.value)
    top, blocks = files["sshd_config"]
    top += sorted({IMPLIED[t.place] for t in traits if t.place in IMPLIED})
    top.append("TrustedUserCAKeys /etc/ssh/ca.pub")
    if any(files["first.conf"]):
        top.insert(0, "Include first*.conf")
    if any(files["inner.conf"]):
        blocks.insert(0, f"Match {random.Random(seed).choice(CONDITIONS)}\nInclude /etc/ssh/inner.conf")
    return {name: first + last for name, (first, last) in files.items()}


def plain_case(traits, strict=True):
    """With every login that shows the effect of one of the traits."""
    logins = dict.fromkeys(Login(**variant) for trait in traits for variant in VARIANTS[trait.varies])
    return Case(traits, arrange(traits, None), list(logins), strict)


def generate(seed):
    rng = random.Random(seed)
    if seed % 3 == 0:
        order = random.Random(0).sample(TRAITS, len(TRAITS))
        turn, index = divmod(seed // 3, len(order))
        return plain_case([order[index]], turn % 2 == 0 and order[index].rule not in NOT_IN_STRICT_MODE)
    keywords = sorted({trait.keyword for trait in TRAITS})
    chosen = [rng.choice(keywords) for _ in range(rng.randint(1, 3))]
    chosen += rng.sample(["permitopen", "permitlisten", "PermitOpen", "PermitListen", "GatewayPorts", "from"],
                         rng.randint(0, 1))
    chosen += chosen[:1] * (rng.random() < 0.3)  # which of two values counts?
    # The first values of a keyword are the well-formed ones. Prefer them, or few servers would start.
    pools = [[trait for trait in TRAITS if trait.keyword == keyword] for keyword in chosen]
    traits = [pool[min(rng.randrange(len(pool)), rng.randrange(len(pool)))] for pool in pools]
    logins = [Login(**{k: v for t in traits for k, v in rng.choice(VARIANTS[t.varies]).items()})
              for _ in range(LOGINS_MAX)]
    logins = [login._replace(source=login.target) if ":" in login.source + login.target else login
              for login in logins]
    return Case(traits, arrange(traits, seed), list(dict.fromkeys(logins)), rng.random() < 0.5)


# ---- Judging ----


def rule_of_traits(case, names):
    return next((trait.rule for trait in case.traits if trait.rule in names), None)


def permits_excluded_alias(case):
    """Does a permission name a loopback address that AddressFamily keeps sshd from using?"""
    text = " ".join(str(trait.value) for trait in case.traits if trait.keyword.lower().startswith("permit"))
    families = [trait.value.split()[1] for trait in case.traits if trait.keyword == "AddressFamily"]
    return ("inet" in families and "[::1]" in text) or ("inet6" in families and "127." in text)


def why_looser(case, fact, sshd):
    """The rule that lets the hub admit this although sshd does not; None: there is none."""
    login, request, detail = fact
    if not case.strict and request[0] in ("-L", "-R"):
        way, place = request
        if place[0] in ALIASES and any((login, (way, (host, place[1])), "") in sshd for host in ALIASES):
            return "one-name"
        if place[0] in ALIASES and permits_excluded_alias(case):
            return "one-name"
        if way == "-R" and place in UNBINDABLE and not detail:
            return "virtual-endpoints"
    own = NOT_IN_STRICT_MODE if case.strict else ()
    return rule_of_traits(case, [name for name in server_rules.LOOSER if name not in own])


def why_stricter(case, fact, sshd):
    """The rule that lets the hub refuse this although sshd admits it; None: there is none."""
    login, request, _ = fact
    if fact == STARTS and b"nobody can log in" in Path("/run/hub.log").read_bytes():
        return None if any(other[1] == "login" for other in sshd) else "doubtful-values"
    if request in ("offer", ("-R", ("localhost", 81))):
        return "missing-features"
    if login and login.key in ("rsa1024", "rsa ssh-rsa"):
        return "weak-keys"
    if not case.strict and request[0] in ("-L", "-R"):
        return "default-deny"
    return rule_of_traits(case, server_rules.STRICTER)


def without_consequences(facts):
    """If a start or a login differs, all that follows from it differs, too."""
    if STARTS in facts:
        return [STARTS]
    return sorted((f for f in facts if f[1] == "login" or (f[0], "login", "") not in facts), key=str)


def compare(bench, case, used):
    """Run both servers. Return what no rule explains, and what the hub has admitted."""
    bench.write(case)
    hub, sshd = bench.hub(case), bench.sshd(case)
    found = [("only the hub", f, why_looser(case, f, sshd)) for f in without_consequences(hub - sshd)]
    found += [("only sshd", f, why_stricter(case, f, sshd)) for f in without_consequences(sshd - hub)]
    used.update({rule for _, _, rule in found if rule})
    used.update(["starts"] * (STARTS in hub) + ["logins"] * sum(fact[1] == "login" for fact in hub))
    return [(side, fact) for side, fact, rule in found if not rule], hub


def shrink(bench, case, seed):
    """Remove traits while the servers still disagree."""
    for trait in case.traits if len(case.traits) > 1 else []:
        fewer = [t for t in case.traits if t is not trait]
        smaller = case._replace(traits=fewer, lines=arrange(fewer, seed))
        if compare(bench, smaller, Counter())[0]:
            case = smaller
    return case


def show(case, lines):
    print(f"    --strict-openssh: {case.strict}")
    for trait in case.traits:
        if trait.place not in ("config", "match"):
            print(f"    {trait.place}: {trait.value!r:.200}")
    for name, text in case.lines.items():
        if text:
            print(f"    {name}: {text!r:.400}")
    for line in lines:
        print(f"    {line}")


def report(name, case, found):
    print(f"FAILED   ssh server, {name}")
    logs = [f"{server}: {line:.200}" for server in ("hub", "sshd")
            for line in Path(f"/run/{server}.log").read_text("latin-1").splitlines()[-3:]]
    show(case, [f"{side} admits {fact[1]} {fact[2]} {fact[0] or ''}" for side, fact in found[:4]] + logs)


def judge_reach(outcomes, used):
    """A keyword whose values all have the same outcome is not tested."""
    missed = [keyword for (keyword, _), seen in outcomes.items() if len(seen) < 2]
    missed += [rule for rule in server_rules.LOOSER + server_rules.STRICTER if not used[rule]]
    if missed:
        print("FAILED   ssh server: one outcome only, or never used:", ", ".join(sorted(missed)))
    return not missed


def run(scratch, given):
    results = [server_rules.documented() == [server_rules.LOOSER, server_rules.STRICTER]]
    if not results[0]:
        print("FAILED   ssh server: moat-hub(8) and server_rules.py list different rules")
    bench = Bench(scratch)
    used = Counter()
    outcomes = defaultdict(set)
    for name, values in server_known.CASES.items() if given.cases > 1 else []:
        case = plain_case([next(t for t in TRAITS if t.value == value) for value in values])
        found, _ = compare(bench, case, used)
        results.append(not found)
        if found:
            report(name, case, found)
    for seed in range(given.seed, given.seed + given.cases):
        case = generate(seed)
        found, admitted = compare(bench, case, used)
        results.append(not found)
        if len(case.traits) == 1 and seed % 3 == 0:
            outcomes[case.traits[0].keyword, case.traits[0].varies].add(frozenset(admitted))
        if given.verbose:
            show(case, sorted(map(str, admitted)))
        if found:
            case = shrink(bench, case, seed)
            report(f"seed {seed}", case, compare(bench, case, Counter())[0] or found)
            print(f"    repeat: tests/differential/ssh/run --side server --cases 1 --seed {seed}", flush=True)
        if results.count(False) >= FAILURES_MAX:
            break
    print(f"ssh server: the hub started {used.pop('starts', 0)} times and admitted {used.pop('logins', 0)} "
          f"logins; cases by rule: {dict(sorted(used.items()))}")
    if given.cases >= THOROUGH_CASES and all(results[1:]):
        results.append(judge_reach(outcomes, used))
    return results.count(True), results.count(False)
