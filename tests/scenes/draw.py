"""Draws a scene from a seed.

The amounts are small, so that many scenes can run at once. The rates of the links are low in proportion:
a burst or a snapshot often occupies a limited link for longer than a lease's TTL."""

import itertools
from random import Random
from typing import Callable

from scene import DURATION_S, HUNG_MS, Effect, Fault, Lease, Link, Load, Request, Scene, role_name

TTLS_S = (5, 10, 15)
RATES_MBIT = (0.5, 0.5, 1, 1, 2)
ABANDONED_LEASES = 3
OVERDUE_S = 10  # an abandoned lease is due at least so long before the end, so that a late expiry shows
BACKLOG_PUTS = 60  # more entries than a trimmed log keeps (degraded.TRIMMED_LOG)


def _times(rng: Random, every_s: float) -> list[float]:
    """Return a random moment in each interval."""
    moments = ((step + rng.random()) * every_s for step in range(int(DURATION_S / every_s)))
    return [round(moment, 3) for moment in moments]


def _idle(_rng: Random, _role: int) -> tuple[str, list[Request]]:
    return "idle", []


def _kubernetes(rng: Random, role: int) -> tuple[str, list[Request]]:
    rate, size_kb = rng.choice((1, 2, 3, 5)), rng.choice((1, 3, 6, 6))
    return (f"Kubernetes {rate} x {size_kb} kB/s",
            [Request(at_s, role, "txn", 1000 * size_kb) for at_s in _times(rng, 1 / rate)])


def _bursts(rng: Random, role: int) -> tuple[str, list[Request]]:
    count = rng.choice((20, 50, 80))
    starts = sorted(rng.sample(range(5, DURATION_S - 12), 1 if count > 50 else rng.choice((1, 2))))
    return (f"bursts of {count} x 30 kB at {' and '.join(map(str, starts))} s",
            [Request(start + n / 50, role, "put", 30000) for start in starts for n in range(count)])


def _large_values(rng: Random, role: int) -> tuple[str, list[Request]]:
    size_kb, every_s = rng.choice(((100, 5), (300, 10), (1000, 20)))
    return (f"{size_kb} kB every {every_s} s",
            [Request(at_s, role, "put", 1000 * size_kb) for at_s in _times(rng, every_s)])


LOADS = {"idle": (3, _idle), "kubernetes": (4, _kubernetes), "bursts": (3, _bursts),
         "large values": (1, _large_values)}


def _load(rng: Random, role: int, kind: str) -> Load:
    text, requests = LOADS[kind][1](rng, role)
    # Even an idle member gets a read in each second, which shows whether the member serves.
    return Load(kind, text, (*requests, *(Request(at_s, role, "get") for at_s in _times(rng, 1))))


def _role(rng: Random, size: int) -> int:
    return 0 if rng.random() < 0.35 else rng.randrange(1, size)


def _all_links(role: int, size: int) -> tuple[Link, ...]:
    return tuple((a, b) for a, b in itertools.permutations(range(size), 2) if role in (a, b))


def _links(rng: Random, size: int) -> tuple[str, int, tuple[Link, ...]]:
    """Return a name, a role, and both directions of one link or of all links of that role."""
    role = _role(rng, size)
    if rng.random() < 0.55:
        return f"all links of {role_name(role)}", role, _all_links(role, size)
    # A link between two followers carries little traffic until the leader changes.
    other = 0 if role and rng.random() < 0.8 else rng.choice([r for r in range(size) if r != role])
    return f"link {role_name(role)}-{role_name(other)}", role, ((role, other), (other, role))


def _during(rng: Random, kind: str, text: str, effect: Effect, lasting: float = 0.6) -> Fault:
    """Return a fault that lasts until the end with the probability `lasting`, or else ends or recurs."""
    begin = rng.randint(2, 8)
    if rng.random() < lasting:
        when, periods = f"from {begin} s", [(begin, DURATION_S)]
    elif rng.random() < 0.5:
        end = begin + rng.randint(4, 22)
        when, periods = f"from {begin} to {end} s", [(begin, end)]
    else:
        on_s, off_s = rng.choice((2, 4, 8)), rng.choice((3, 6, 10))
        when = f"for {on_s} s in every {on_s + off_s} s from {begin} s"
        periods = [(at, min(at + on_s, DURATION_S)) for at in range(begin, DURATION_S, on_s + off_s)]
    return Fault(kind, f"{text} {when}", tuple(effect._replace(begin_s=a, end_s=b) for a, b in periods))


def _cut(rng: Random, size: int) -> Fault:
    name, _, links = _links(rng, size)
    return _during(rng, "cut", f"{name} cut", Effect(0, 0, links, loss=1), lasting=0.3)


def _one_way(rng: Random, size: int) -> Fault:
    name, role, links = _links(rng, size)
    side = rng.randrange(2)
    text = f"{name} cut {('out of', 'into')[side]} {role_name(role)}"
    effect = Effect(0, 0, tuple(link for link in links if link[side] == role), loss=1)
    return _during(rng, "one way", text, effect, lasting=0.3)


def _delay(rng: Random, size: int) -> Fault:
    name, _, links = _links(rng, size)
    ms = rng.choice((50, 150, 300, 600))
    return _during(rng, "delay", f"{name} with round trips of {ms} ms", Effect(0, 0, links, delay_ms=ms / 2))


def _loss(rng: Random, size: int) -> Fault:
    name, _, links = _links(rng, size)
    percent = rng.choice((2, 8, 20))
    return _during(rng, "loss", f"{name} with {percent}% loss", Effect(0, 0, links, loss=percent / 100))


def _rate(rng: Random, size: int) -> Fault:
    name, _, links = _links(rng, size)
    mbit = rng.choice(RATES_MBIT)
    return _during(rng, "rate", f"{name} at {mbit} Mbit/s", Effect(0, 0, links, mbit=mbit), lasting=0.8)


def _slow_disk(rng: Random, size: int) -> Fault:
    role, ms = _role(rng, size), rng.choice((30, 100, 300, 800))
    return _during(rng, "slow disk", f"syncs of {role_name(role)} take {ms} ms",
                   Effect(0, 0, disk=role, sync_ms=ms))


def _hung_disk(rng: Random, size: int) -> Fault:
    role = _role(rng, size)
    return _during(rng, "hung disk", f"disk of {role_name(role)} hangs",
                   Effect(0, 0, disk=role, sync_ms=HUNG_MS), lasting=0.2)


def _stalling_disks(rng: Random, size: int) -> Fault:
    stall_s, every_s = rng.choice((0.4, 0.8, 1.2, 2)), rng.choice((2.5, 3, 4))
    order = rng.sample(range(size), size)
    begins = (2 + step * every_s for step in range(int((DURATION_S - 2) / every_s)))
    return Fault("stalling disks", f"disks of {', '.join(map(role_name, order))} stall in turn "
                                   f"for {stall_s} s, one in every {every_s} s",
                 tuple(Effect(begin, begin + stall_s, disk=role, sync_ms=HUNG_MS)
                       for begin, role in zip(begins, itertools.cycle(order))))


def _snapshot(rng: Random, size: int) -> Fault:
    """A member misses more entries than the log keeps. It usually returns on limited links."""
    role, back_s, mbit = _role(rng, size), rng.randint(7, 9), rng.choice((0, *RATES_MBIT[1:]))
    links = _all_links(role, size)
    size_kb = round(125 * (mbit or 1) * rng.randint(6, 26))  # the link needs 6 to 26 s
    writer = rng.choice([r for r in range(size) if r != role])
    how, absence = rng.choice((("killed", Effect(1, back_s, killed=role)),
                               ("cut off", Effect(1, back_s, links, loss=1))))
    text = f"{role_name(role)} {how} from 1 to {back_s} s, needs a snapshot of {size_kb} kB"
    effects = [absence]
    if mbit:
        text += f" at {mbit} Mbit/s"
        effects.append(Effect(back_s, DURATION_S, links, delay_ms=25, mbit=mbit))
    # The writes begin after the election that the absence may cause.
    backlog = (Request(4 + n / 40, writer, "put", 1000 * size_kb // BACKLOG_PUTS)
               for n in range(BACKLOG_PUTS))
    return Fault("snapshot", text, tuple(effects), tuple(backlog))


FAULTS: dict[Callable[[Random, int], Fault], int] = {
    _cut: 2, _one_way: 2, _delay: 2, _loss: 2, _rate: 5, _slow_disk: 2, _hung_disk: 2, _stalling_disks: 3,
    _snapshot: 3}


def _abandoned_lease(rng: Random, size: int) -> Lease:
    ttl_s = rng.choice(TTLS_S)
    return Lease(rng.randrange(size), ttl_s, rng.randint(0, DURATION_S - OVERDUE_S - ttl_s))


def draw(seed: int) -> Scene:
    rng = Random(seed)
    size = rng.choice((3, 3, 3, 5))
    kinds = rng.choices(list(LOADS), [weight for weight, _ in LOADS.values()], k=size)
    if rng.random() < 0.15:
        kinds = ["kubernetes"] * size  # each API server uses its local member
    loads = tuple(_load(rng, role, kind) for role, kind in enumerate(kinds))
    leases = (*(Lease(role, rng.choice(TTLS_S)) for role in range(size)),
              *(_abandoned_lease(rng, size) for _ in range(ABANDONED_LEASES)))
    watchers = tuple(sorted(rng.sample(range(size), rng.randint(1, 3))))
    makers = rng.choices(list(FAULTS), list(FAULTS.values()), k=rng.choices((0, 1, 2), (1, 15, 14))[0])
    faults = tuple(make(rng, size) for make in makers)
    # Under a heavy load, a returning member catches up with neither program, which shows no difference.
    if _snapshot in makers and rng.random() < 0.6:
        writer = rng.randrange(2 * size)
        loads = tuple(_load(rng, role, "kubernetes" if role == writer else "idle") for role in range(size))
    return Scene(seed, loads, leases, watchers, faults)
