"""Runs the registered tests, each with a scratch directory, and prints a line for each."""

import atexit
import concurrent.futures
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback

import harness

TEST_S_MAX = 240
ISOLATED = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../tools/isolated")
CLOSING_LINE = re.compile(r"(\d+) passed, (\d+) failed, (\d+) skipped\n")
_printing = threading.Lock()


def hide_client_directory():
    """Keep `moat ctl` in tests away from the cluster that the developer's own client directory names."""
    for name in ("MOAT_CLIENT_DIR", "XDG_CONFIG_HOME", "XDG_STATE_HOME"):
        os.environ.pop(name, None)
    if os.path.exists(os.path.expanduser("~/.config/moat/client.yaml")):
        os.environ.setdefault("PYTHONUSERBASE", os.path.expanduser("~/.local"))
        os.environ["HOME"] = tempfile.mkdtemp(prefix="moat-home-")
        atexit.register(shutil.rmtree, os.environ["HOME"], ignore_errors=True)


def isolate(wrapper=list):
    """Start this program again in a network namespace of its own, unless that has been done.

    wrapper returns a command that adds other namespaces."""
    if os.environ.pop("MOAT_TESTS_RESTARTED", None) is None:
        os.environ["MOAT_TESTS_RESTARTED"] = "1"
        os.execv(ISOLATED, [ISOLATED, *wrapper(), sys.executable, *sys.argv])
    hide_client_directory()


def close(passed, failed, skipped):
    """Print the closing line, and return the exit status that agrees with it."""
    print(f"{passed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed or not passed else 0


def _out_of_time(*_):
    raise TimeoutError(f"the test took longer than {TEST_S_MAX} s")


def _explain(error, scratch):
    """Where it failed and why, then what the servers logged."""
    said = [server.log()[-3000:] for server in scratch.servers if server.process]
    at = traceback.extract_tb(error.__traceback__)
    where = next((f for f in reversed(at) if "/test_" in f.filename), at[-1])
    text = f"{os.path.basename(where.filename)}:{where.lineno}: "
    text += f"{type(error).__name__}: {error}"
    return "\n".join([text] + [f"its log:\n{log}" for log in said])


def _run_one(function, make_scratch):
    """Run a test; return ("ok" | "FAILED" | "left out", what there is to say)."""
    signal.alarm(TEST_S_MAX)
    try:
        with make_scratch() as scratch:
            try:
                return "ok", function(scratch)
            except harness.LeftOut as reason:
                return "left out", str(reason)
            except Exception as error:  # pylint: disable=broad-except
                return "FAILED", _explain(error, scratch)
    finally:
        signal.alarm(0)


def run_tests(wanted, make_scratch=harness.Scratch):
    """Run every test for whose "name: sentence" wanted says yes; return the exit status that agrees
    with the closing line, "N passed, N failed, N skipped"."""
    signal.signal(signal.SIGALRM, _out_of_time)
    # A shell that runs us in the background ignores it, and what we start would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    passed = failed = skipped = 0
    for name, sentence, function in harness.TESTS:
        if not wanted(f"{name}: {sentence}"):
            continue
        begun = time.monotonic()
        verdict, note = _run_one(function, make_scratch)
        took = time.monotonic() - begun
        passed += verdict == "ok"
        failed += verdict == "FAILED"
        skipped += verdict == "left out"
        line = f"{verdict:8} {name}: {sentence} ({took:.1f} s"
        first, *rest = str(note or "").splitlines() or [""]
        print(line + (f"; {first})" if first and verdict != "FAILED" else ")"))
        if verdict == "FAILED":
            print("\n".join("    " + text for text in [first, *rest]))
        sys.stdout.flush()
    return close(passed, failed, skipped)


def _show(text):
    with _printing:
        print(text, end="", flush=True)


def _run_in_process(command):
    """Run a program that calls run_tests, and show each result as it comes. Return the numbers of
    its closing line; None if it has none."""
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "errors": "replace"}
    closing = None
    failure = ""  # is shown in one piece, so that no line of another process lands inside it
    with subprocess.Popen([sys.executable, *command], text=True, **options) as process:
        for line in process.stdout:
            if failure and line.startswith("    "):
                failure += line
                continue
            _show(failure)
            failure = line if line.startswith("FAILED") else ""
            closing = CLOSING_LINE.fullmatch(line)
            if not failure and not closing:
                _show(line)
    _show(failure)
    return [int(number) for number in closing.groups()] if closing else None


def run_side_by_side(commands, jobs, judge=True):
    """Run some of these at a time, by their names, the first ones first, and print what each says.
    judge: each must have a closing line. Return the sums, [passed, failed, skipped]."""
    sums = [0, 0, 0]
    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    try:
        tasks = {pool.submit(_run_in_process, c): name for name, c in commands.items()}
        for done, task in enumerate(concurrent.futures.as_completed(tasks), 1):
            if not judge:
                continue
            if not task.result():
                _show(f"FAILED   {tasks[task]} broke off\n")
            sums = [a + b for a, b in zip(sums, task.result() or [0, 1, 0])]
            _show(f"-- {done} of {len(tasks)} files done; failed tests so far: {sums[1]}\n")
    finally:
        pool.shutdown(cancel_futures=True)  # after Ctrl-C, start no more files
    return sums
