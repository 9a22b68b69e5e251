"""Reads files that a test searches for secrets, or compares before and after a command."""

ZEROS = bytes(1 << 16)
ZEROS_KEPT = bytes(64)  # a secret may begin or end with zeros


def contents(path):
    """The bytes of a file, with long runs of zeros shortened. Most of a data file is preallocated space."""
    with open(path, "rb") as file:
        blocks = iter(lambda: file.read(len(ZEROS)), b"")
        return b"".join(ZEROS_KEPT if block == ZEROS else block for block in blocks)
