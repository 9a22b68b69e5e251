"""--leader-priority of `moat init` and `moat join`."""

from harness import Scratch, has, same, test
from init_site import RUNNING
from invited import Local


def configured(cluster: Local, directory: str) -> str:
    return cluster.sh(f"sed -n 's/^leader-priority: //p' {directory}/moat.yaml").strip()


@test("init and join store the priority; a restart, a move and a replacement keep it", tier="ci")
def kept(scratch: Scratch) -> None:
    cluster = Local(scratch)
    has(cluster.fails("moat init --leader-priority 1001"), "must be between -1000 and 1000")
    cluster.init(1, "--name m1 --leader-priority 1000").logs(RUNNING)
    same(configured(cluster, ".local/state/moat/m1"), "1000")
    has(cluster.fails("moat join --leader-priority 1 " + cluster.invite("--user app")),
        "--leader-priority is for a member")
    has(cluster.lab.run("moat join --renew --leader-priority 1", "ann")[2], "cannot be used with --renew")

    join = "moat join --dir m2 --name m2 "
    token = cluster.invite("--member --standby")
    cluster.stop(cluster.start(f"{join} --leader-priority -5 {token}").logs(RUNNING))
    same(configured(cluster, "m2"), "-5")
    has(cluster.fails(join + "--leader-priority -7"), "cannot change it", "  leader-priority: -7")
    cluster.sh("sed -i 's/^leader-priority: .*/leader-priority: -7/' m2/moat.yaml")
    for options in ("--leader-priority -5", "--leader-priority -7 --address 127.0.0.2"):
        cluster.stop(cluster.start(join + options).logs(RUNNING))
        same(configured(cluster, "m2"), "-7")
    cluster.start(join + cluster.invite("--member --standby --replace m2")).logs(RUNNING)
    same(configured(cluster, "m2"), "-7")
