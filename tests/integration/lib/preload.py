"""LD_PRELOAD, with which tests give moat another clock or a faulty disk."""

import functools
import glob

from harness import MOAT, LeftOut, run, without_sanitizers


@functools.cache
def is_static():
    return b"linking static" in run([MOAT, "version", "--libraries"])[1]


def needs_preload():
    """Skip the rest of a test if the program would ignore LD_PRELOAD."""
    if is_static():
        raise LeftOut("the static program cannot preload a library; make test runs these tests")
    return True


def faketime_library(name="libfaketime"):
    without_sanitizers("fake the clock")
    needs_preload()
    libraries = glob.glob(f"/usr/lib/*/faketime/{name}.so.1")
    if not libraries:
        raise LeftOut("there is no libfaketime")
    return libraries[0]
