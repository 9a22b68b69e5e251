"""The package's services, as far as they can be tested without booting systemd (tests/deb does that)."""

import os
import stat
from pathlib import Path

from harness import MOAT, check, has, run, same, test


def keygen(path):
    status, out, said = run([MOAT, "hub", "keygen", str(path)])
    return status, out.decode(), said.decode()


@test("hub keygen creates a key that ssh-keygen reads, and never replaces a file")
def keys(scratch):
    key, public = Path(scratch.sub("new"), "key"), Path(scratch.sub("new"), "key.pub")
    status, line, said = keygen(key)
    same((status, line), (0, public.read_text("ascii")), said)
    same([stat.S_IMODE(os.stat(path).st_mode) for path in (key.parent, key, public)], [0o700, 0o600, 0o644])
    same(run(["ssh-keygen", "-y", "-f", str(key)])[1].decode(), line)

    first = key.read_bytes()
    public.unlink()
    same((keygen(key)[1], key.read_bytes(), public.read_text("ascii")), (line, first, line))
    commented = " ".join([*line.split()[:2], "my comment\n"])
    public.write_text(commented, "ascii")
    same(keygen(key)[1], commented)

    key.unlink()
    second = keygen(key)[1]
    check(second.split()[1] != line.split()[1], "the key is the same again")
    same(public.read_text("ascii"), second)

    key.write_text("a shopping list\n", "ascii")
    status, _, said = keygen(key)
    same((status, key.read_text("ascii")), (1, "a shopping list\n"))
    has(said, f"cannot use {key}", "remove the file")
