"""Decides whether the use of a resource has levelled off.

A run has one sample for each round of its load, and all rounds do the same work. The first third of the
samples is the warm-up. The peak of the last third may exceed the peak of the middle third only by the
resource's tolerance."""

import bisect
from typing import NamedTuple

# A peak counts only if it lasts for this many rounds. The thread and the buffers of a snapshot do not, even
# on a busy machine, where the backup's writer spends most of its time on snapshots.
WINDOW = 31
# By resource: the unit, and how many units the peak may rise. A member keeps the space of its largest
# burst, and gets more in steps, so a late step must be acceptable. A third of a full run writes 400 MB.
TOLERANCES = {
    "memory": ("KiB", 1024),  # the heap grows by buffers of 256 KiB
    "descriptors": ("", 1),
    "threads": ("", 0),
    "database": ("KiB", 10240),  # two steps of 4 to 5 MiB, while a snapshot delays the reuse of pages
    "WAL": ("KiB", 5120),  # one segment of 4 MiB
    "other files": ("KiB", 256),  # without the log, which is rotated only at 10 MB
    "backup": ("KiB", 4096),  # pruning and the samples are not in step
}


class Verdict(NamedTuple):
    """The peaks of the three thirds, and the highest acceptable peak of the last third."""

    first: int
    middle: int
    last: int
    limit: int

    @property
    def level(self):
        return self.last <= self.limit


def thirds(samples):
    size = len(samples) // 3
    if size == 0:
        raise ValueError(f"a verdict needs 3 samples, and there are {len(samples)}")
    return samples[:-2 * size], samples[-2 * size:-size], samples[-size:]


def peak(samples):
    starts = range(max(len(samples) - WINDOW, 0) + 1)
    return max(min(samples[i:i + WINDOW]) for i in starts)


def judge(samples, tolerance, scale=1.0):
    """Compare the thirds. scale is the factor by which a faster load explains a higher peak."""
    first, middle, last = map(peak, thirds(samples))
    return Verdict(first, middle, last, round(middle * scale) + tolerance)


def speedup(times, seconds):
    """How many times more rounds fit into so many seconds in the last third than in the middle; at least 1.

    A store that keeps a period of time grows by up to this factor when the machine becomes less busy."""
    _, middle, last = (max(bisect.bisect(part, time + seconds) - i for i, time in enumerate(part))
                       for part in thirds(times))
    return max(1.0, last / middle)
