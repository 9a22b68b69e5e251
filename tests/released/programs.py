"""Runs the tested program for the samples and their tests."""

import glob
import time

from harness import MOAT, LeftOut, run, same


def moat(scratch, *words, **options):
    """Run a command that must succeed in the scratch directory, and return its standard output."""
    status, out, err = run([MOAT, *words], **{"cwd": scratch.path, **options})
    same(status, 0, f"moat {' '.join(words)}:\n{out.decode()}{err.decode()}")
    return out.decode()


def clock_at(moment):
    """The environment of programs for which it is that time, so that the sample never expires."""
    libraries = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
    if not libraries:
        raise LeftOut("there is no libfaketime")
    return {"LD_PRELOAD": libraries[0], "FAKETIME": f"{moment - int(time.time()):+d}",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
