"""A light load that sends requests on schedule, whether or not earlier ones have been answered."""
import math
import random
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterable, List, NamedTuple, Sequence, Tuple

RATE = 5  # of each kind of request, per second and member
PROMPT_MS = 150
TIMEOUT_S = 5


class Sample(NamedTuple):
    """The outcome of a request. `sent_s` counts from the start of the load."""

    member: Any
    sent_s: float
    ms: float
    succeeded: bool

    @property
    def prompt(self) -> bool:
        """Whether the request succeeded in time."""
        return self.succeeded and self.ms <= PROMPT_MS


def timed(member: Any, request: Callable[[], bool], began: float = 0) -> Sample:
    """Send one request, which returns whether it has succeeded."""
    sent = time.monotonic()
    succeeded = request()
    return Sample(member, sent - began, (time.monotonic() - sent) * 1e3, succeeded)


def send(requests: Sequence[Tuple[Any, Callable[[], bool]]], seconds: float) -> List[Sample]:
    """Send each member's request once in every interval, at a random moment."""
    schedule = sorted(((step + random.random()) / RATE, number)
                      for step in range(round(seconds * RATE)) for number in range(len(requests)))
    began = time.monotonic()
    calls = []
    with ThreadPoolExecutor(len(schedule)) as pool:
        for due_s, number in schedule:
            time.sleep(max(0, began + due_s - time.monotonic()))
            calls.append(pool.submit(timed, *requests[number], began))
    return [call.result() for call in calls]


def percentile(samples: Iterable[Sample], percent: float) -> float:
    """Return a latency in ms. A failed request counts as a timeout."""
    times = sorted(s.ms if s.succeeded else max(s.ms, TIMEOUT_S * 1e3) for s in samples)
    return times[math.ceil(len(times) * percent / 100) - 1]
