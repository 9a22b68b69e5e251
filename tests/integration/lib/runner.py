"""Runs the registered tests, each with a scratch directory, and prints a line for each."""

import atexit
import collections
import faulthandler
import os
import shutil
import signal
import ssl
import sys
import tempfile
import time
import traceback
from pathlib import Path

import harness
import results
import sanitizer

TEST_S_MAX = harness.by_tier(240, soak=4 * 3600)
KEPT_MAX = 2  # failed tests of one file whose directories are kept; each may take hundreds of MB
ISOLATED = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../tools/isolated")


class OutOfTime(Exception):
    """Not TimeoutError, which is an OSError and would be caught by tests that expect socket errors."""


def hide_client_directory():
    """Keep `moat ctl` in tests away from the cluster that the developer's own client directory names."""
    for name in ("MOAT_CLIENT_DIR", "XDG_CONFIG_HOME", "XDG_STATE_HOME"):
        os.environ.pop(name, None)
    if os.path.exists(os.path.expanduser("~/.config/moat/client.yaml")):
        os.environ.setdefault("PYTHONUSERBASE", os.path.expanduser("~/.local"))
        os.environ["HOME"] = tempfile.mkdtemp(prefix="moat-home-")
        atexit.register(shutil.rmtree, os.environ["HOME"], ignore_errors=True)


def hide_system_cas():
    """No test server has a public certificate, and OpenSSL needs 0.1 s to load the system's CAs."""
    if bundle := ssl.get_default_verify_paths().cafile:
        os.environ.setdefault("CURL_CA_BUNDLE", bundle)  # with an empty file, curl starts no handshake
        os.environ["SSL_CERT_FILE"] = os.devnull


def mount_namespace():
    """The command that gives a program its own mounts, if allowed, and sets MOAT_TEST_MOUNTS."""
    way = ["unshare", "-m" if os.geteuid() == 0 else "-Urm"]
    works = os.spawnvp(os.P_WAIT, way[0], [*way, "mount", "-t", "tmpfs", "none", "/mnt"]) == 0
    return [*(way if works else []), "env", f"MOAT_TEST_MOUNTS={int(works)}"]


def isolation(wrapper):
    """The command that starts a runner in its namespaces, so that isolate() need not start it again."""
    return [ISOLATED, *wrapper(), "env", "MOAT_TESTS_RESTARTED=1", sys.executable]


def isolate(wrapper=list):
    """Start this program again in a network namespace of its own, unless that has been done.

    wrapper returns a command that adds other namespaces."""
    if os.environ.pop("MOAT_TESTS_RESTARTED", None) is None:
        os.execv(ISOLATED, [*isolation(wrapper), *sys.argv])
    hide_client_directory()
    hide_system_cas()


def close(passed, failed, skipped):
    """Print the closing line, and return the exit status that agrees with it."""
    print(f"{passed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed or not passed else 0


def unmatched(words, titles):
    """Print a failure for each word that selects none of these tests, and return their number."""
    missing = [word for word in words if not any(word in title for title in titles)]
    for word in missing:
        print(f'FAILED   no test matches "{word}"')
    return len(missing)


def matching(words):
    """The selection for run_tests: the tests with one of the words, or all. Exits if a word selects none.

    A caller that gives the same words to several runners sets MOAT_CALLER_CHECKS_WORDS."""
    if os.environ.pop("MOAT_CALLER_CHECKS_WORDS", None) is None:
        if count := unmatched(words, [test.title for test in harness.TESTS]):
            sys.exit(close(0, count, 0))
    return lambda title: not words or any(word in title for word in words)


def load(name, importer):
    """Call a function that imports a test file, which must register a test."""
    before = len(harness.TESTS)
    try:
        module = importer()
    except SystemExit as error:
        raise harness.Failure(f"{name} exits when it is imported") from error
    harness.check(len(harness.TESTS) > before, name, "registers no test")
    return module


def print_list():
    print("\n".join(f"{test.tier:4} {test.title}" for test in harness.TESTS))
    return 0


def _out_of_time(*_):
    raise OutOfTime(f"the test took longer than {TEST_S_MAX} s")


def _explain(error, scratch):
    """Where it failed and why, then what the servers logged."""
    said = [server.log()[-3000:] for server in scratch.servers if server.process]
    at = traceback.extract_tb(error.__traceback__)
    where = next((f for f in reversed(at) if "/test_" in f.filename), at[-1])
    text = f"{os.path.basename(where.filename)}:{where.lineno}: "
    text += f"{type(error).__name__}: {error}"
    return "\n".join([text] + [f"its log:\n{log}" for log in said])


def _run_one(function, make_scratch, keep):
    """Run a test; return ("ok" | "FAILED" | "left out", what there is to say)."""
    signal.alarm(TEST_S_MAX)
    faulthandler.dump_traceback_later(3 * TEST_S_MAX, exit=True)  # the alarm cannot interrupt C code
    try:
        with make_scratch() as scratch:
            try:
                return "ok", function(scratch)
            except harness.LeftOut as reason:
                return "left out", str(reason)
            except (Exception, SystemExit) as error:  # pylint: disable=broad-except
                scratch.keep = keep
                kept = f"\nThe test's logs and data are in {scratch.path}" if keep else ""
                return "FAILED", _explain(error, scratch) + kept
    finally:
        signal.alarm(0)
        faulthandler.cancel_dump_traceback_later()


def _verdicts(test, make_scratch, keep):
    """Run a test. Return its (verdict, note), and one more for each part that it skipped."""
    harness.SKIPPED_PARTS.clear()
    verdict, note = _run_one(test.function, make_scratch, keep)
    if harness.SANITIZED and (reports := sanitizer.take_reports()):
        verdict, note = "FAILED", reports + (note if verdict == "FAILED" else "")
    parts = sorted(harness.SKIPPED_PARTS) if verdict == "ok" else []
    return [(verdict, note), *(("left out", reason) for reason in parts)]


def _print_result(title, seconds, verdict, note):
    first, *rest = str(note or "").splitlines() or [""]
    ending = f"; {first})" if first and verdict != "FAILED" else ")"
    print(f"{verdict:8} {title} ({seconds:.1f} s{ending}")
    if verdict == "FAILED":
        print("\n".join("    " + text for text in [first, *rest]))
    sys.stdout.flush()


def earlier_results():
    """The results in the log that $MOAT_AFTER names."""
    path = os.environ.get("MOAT_AFTER")
    return results.parse(Path(path).read_text("utf-8")) if path else []


def run_tests(wanted, make_scratch=harness.Scratch, tier=harness.TIER, target="test", omitted=()):
    """Run every test up to this tier for whose "name: sentence" wanted says yes; return the exit status
    that agrees with the closing line, "N passed, N failed, N skipped". target is make's name for the suite.
    The titles in omitted are reported as skipped."""
    signal.signal(signal.SIGALRM, _out_of_time)
    # A shell that runs us in the background ignores it, and what we start would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    done = results.complete(earlier_results())
    counts = collections.Counter()
    for test in harness.TESTS:
        if not wanted(test.title) or (test.title in done and not test.scales):
            continue
        begun = time.monotonic()
        if harness.TIERS.index(test.tier) > harness.TIERS.index(tier):
            verdicts = [("later", f"slow variants of a later tier; run: make {target} TIER={test.tier}")]
        elif test.title in omitted:
            verdicts = [("later", "not in this sample; to run every test, set MOAT_SAMPLE=''")]
        else:
            verdicts = _verdicts(test, make_scratch, keep=counts["FAILED"] < KEPT_MAX)
        for verdict, note in verdicts:
            counts[verdict] += 1
            _print_result(test.title, time.monotonic() - begun, verdict, note)
    return close(counts["ok"], counts["FAILED"], counts["left out"] + counts["later"])
