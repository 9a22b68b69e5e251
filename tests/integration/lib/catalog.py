"""The files of the integration tests. A file's name, without "test_", is unique across the folders."""

import importlib.util
import math
import os
from pathlib import Path

import harness
import pool
import runner

TOP = Path(__file__).resolve().parents[1]
_PATHS = sorted(TOP.glob("*/test_*.py"))
FILES = {path.stem.removeprefix("test_"): path for path in _PATHS}
assert len(FILES) == len(_PATHS), f"two test files have one name: {set(_PATHS) - set(FILES.values())}"
# These files load the machine so heavily that they run after the others.
ALONE = ["attack"]
# CI runs these files under sanitizers. They test most of the code that has no unit test.
SANITIZED = """
hub doctor_cluster tunnel init grpc_proxy invite backup_run hub_login moatctl2 doctor_machine proxy
backup_init pki probe_ssh access_apply audit v2_admin access_ssh cfssl probe connect repair
switch_rolling
""".split()
SAMPLE_PARTS = 4


def load(name):
    """Register a file's tests. Only lib/ is on the module path, so a test file cannot import another."""
    spec = importlib.util.spec_from_file_location("test_" + name, FILES[name])
    runner.load(spec.name, lambda: spec.loader.exec_module(importlib.util.module_from_spec(spec)))


def outside_sample(name):
    """The titles of the tests that $MOAT_SAMPLE omits from this file, which must be the only one loaded.

    The sample has at least one test of the running tier, and any SAMPLE_PARTS consecutive seeds have all."""
    seed = os.environ.get("MOAT_SAMPLE")
    whole = {Path(path).name for path in os.environ.get("MOAT_UNSAMPLED", "").split()}
    if not seed or FILES[name].name in whole:
        return set()
    titles = [test.title for test in harness.TESTS if test.tier == harness.TIER]
    size = math.ceil(len(titles) / SAMPLE_PARTS)
    return set(titles) - {titles[(int(seed) * size + i) % len(titles)] for i in range(size)}


def commands(names):
    """The commands that run each of these files in its own process, network and mounts."""
    isolated = runner.isolation(runner.mount_namespace)
    return {name: [*isolated, TOP / "run", "--only", name] for name in names}


def run(jobs):
    """Run these commands, given by name, in the pool. Return their outcomes."""
    together = {name: command for name, command in jobs.items() if name not in ALONE}
    alone = {name: command for name, command in jobs.items() if name in ALONE}
    return pool.run(pool.longest_first(together)) + pool.run(alone, 1)
