"""A switch from etcd with random kills, partitions and swaps back. `run --switches COUNT` runs many.

The seed selects the cluster and the faults, but not the timing of the programs."""

import random
import re
import time

from harness import WAIT_S, Failure, check, knob, test
from switch_load import Load
from switching import VERSIONS, Switching

SEED = knob("MOAT_SWITCH_SEED", 1)
VERSION = VERSIONS[SEED % len(VERSIONS)]
SIZE = 5 if SEED % 5 == 0 else 3
STEPS = 8
# etcd then sends snapshots (before 3.6, only after its restart), and moat writes checkpoints.
SHORT_LOG = ["--snapshot-count=2", *["--snapshot-catchup-entries=5"] * (VERSION >= "3.6")]
# The result shows how often these rare paths were taken.
PATHS = {"imported snapshots": r"switch\.imported.*\.snap\.db", "checkpoints": r"switch\.checkpoint ",
         "interrupted takeovers": "continues the interrupted takeover"}


class Operator:
    """Swaps members and causes faults, mostly without waiting for the cluster to recover."""

    def __init__(self, cluster, load, rng):
        self.cluster = cluster
        self.members = cluster.members
        self.load = load
        self.rng = rng
        self.blockers = set(range(SIZE))  # the members that run etcd or hold the takeover
        self.steps = []

    def do(self, step, i):
        self.steps.append(f"{time.strftime('%T')} {step.__name__} m{i}")
        for member in self.members:
            member.must_live()
        step(i)

    def pause(self, seconds):
        time.sleep(self.rng.uniform(0, seconds))

    def end(self, i):
        graceful = self.rng.random() < 0.5
        # etcd 3.4 may panic or hang if it gets SIGTERM while it starts.
        started = self.members[i].is_moat or self.members[i].ready_line in self.members[i].log()
        (self.cluster.stop if graceful and started else self.cluster.kill)(i)

    def swap(self, i):
        """The last blocker holds the takeover, so that going back stays possible."""
        self.end(i)
        self.blockers = self.blockers - {i} or {i}
        self.cluster.swap(i, hold=i in self.blockers, wait=False)

    def swap_back(self, i):
        self.end(i)
        self.blockers.add(i)
        self.cluster.swap_back(i, wait=False)

    def release(self, i):
        self.end(i)
        self.cluster.swap(i, wait=False)

    def kill(self, *indexes):
        self.cluster.kill(*indexes)
        self.pause(1.5)
        self.cluster.start_member(*indexes, wait=False)

    def kill_quorum(self, i):
        self.kill(*((i + k) % SIZE for k in range(self.rng.randint(SIZE // 2 + 1, SIZE))))

    def isolate(self, i, *others):
        self.cluster.cut(i, *others)
        self.pause(2.5)
        self.cluster.heal()

    def cut_link(self, i):
        self.isolate(i, (i + 1) % SIZE)

    def fall_behind(self, i):
        self.cluster.kill(i)
        for _ in range(3):
            self.load.progresses()
        self.cluster.start_member(i, wait=False)

    def fault(self):
        step = self.rng.choice([self.kill, self.kill, self.kill_quorum, self.isolate, self.isolate,
                                self.cut_link])
        self.do(step, self.rng.randrange(SIZE))

    def try_moat(self):
        for _ in range(STEPS):
            swapped = [i for i in range(SIZE) if self.members[i].is_moat]
            choice = self.rng.random()
            if not swapped or choice < 0.35:
                self.do(self.swap, self.rng.choice(sorted(self.blockers)))
            elif choice < 0.7:
                self.do(self.rng.choice([self.swap_back, self.fall_behind]), self.rng.choice(swapped))
            else:
                self.fault()
            if self.rng.random() < 0.5:
                self.load.progresses()
            self.pause(0.3)

    def take_over(self):
        for i in self.rng.sample(sorted(self.blockers), len(self.blockers)):
            self.load.progresses()
            self.do(self.release, i)
        # The takeover lasts only milliseconds, so a fault at a random time would miss it.
        event = self.rng.choice(["switch.locked", "switch.locked", "switch.taken_over"])
        deadline = time.monotonic() + WAIT_S
        while not any(event in member.log() for member in self.members):
            check(time.monotonic() < deadline, "no member has logged", event)
            time.sleep(0.002)
        for _ in range(self.rng.randint(1, 2)):
            self.fault()
            self.pause(0.3)
        self.cluster.wait_for_takeover()


@test(f"seed {SEED}: {SIZE} members of etcd {VERSION} are switched despite kills, partitions and swaps back",
      tier="ci")
def random_switch(scratch):
    rng = random.Random(SEED)
    flags = rng.choice([[], SHORT_LOG])
    cluster = Switching(scratch, VERSION, SIZE, tls=rng.random() < 0.3, auth=rng.random() < 0.5, flags=flags,
                        cuttable=True).start()
    operator = Operator(cluster, Load(cluster, pause_s=0.04), rng)
    try:
        with operator.load:
            operator.try_moat()
            operator.take_over()
    except Failure as failure:
        raise Failure(f"{failure}\nThe steps: {', '.join(operator.steps)}\n"
                      f"Repeat them with: MOAT_SWITCH_SEED={SEED} tests/integration/run --switches 1"
                      ).with_traceback(failure.__traceback__) from None
    logs = "".join(member.all_logs() for member in cluster.members)
    return ", ".join(f"{name}: {len(re.findall(pattern, logs))}" for name, pattern in PATHS.items())
