"""When a cluster accepts a learner: as etcd 3.7 does, only if it could accept a voter."""

from cluster import Cluster
from harness import has, same, test

ADD = ("member", "add", "x", "--learner", "--peer-urls", "http://127.0.0.1:1")


@test("a learner is refused while one voter of three is down, and accepted when it is back")
def voter_down(scratch):
    cluster = Cluster(scratch)
    late = cluster.members.pop()
    cluster.start()
    has(cluster.ctl(cluster.leader()).refused(*ADD), "unhealthy cluster")
    cluster.members.append(late)
    cluster.start_member(late)
    added = cluster.ctl(cluster.leader()).json(*ADD)
    same(added["member"].get("isLearner"), True)
