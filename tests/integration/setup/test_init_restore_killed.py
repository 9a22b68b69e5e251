"""`moat init --restore` is killed at each of its renames."""

import itertools
import signal

from harness import by_tier, check, has, same, wait_for
from init_site import RUNNING
from restored import RESTORE, Lost
from routes import both_routes
from sshlab import WAIT_S

STEP = by_tier(20, soak=1)  # renames between two kills


@both_routes("a restore that is killed before a rename continues, and never becomes an empty cluster",
             tier="ci")
def killed(scratch):
    cluster = Lost(scratch).found()
    cluster.lab.needs("strace")
    cluster.lose()
    calls = "/^rename"
    for count in itertools.count(STEP, STEP):
        victim = cluster.start(f"strace -qq -o /dev/null -e trace={calls} "
                               f"-e inject={calls}:signal=KILL:when={count} {RESTORE} --members 1")
        wait_for(lambda p=victim: not p.alive() or RUNNING in p.log(), WAIT_S, "the kill")
        if victim.alive():
            check(count > STEP, "the command was never killed")
            return
        same(victim.ends(), -signal.SIGKILL, victim.log())
        if cluster.lab.run("grep -E 'begun|adopting' new/setup.json", "ann")[0] == 0:
            has(cluster.fails("moat init --dir new"), "has not finished")
        cluster.start(RESTORE + " --members 1").logs(RUNNING)
        cluster.serves()
        cluster.refuses("old/client")
        cluster.stop_all()
        cluster.sh("rm -r new")
