"""A write that a follower forwards survives the loss of its connection to the leader."""

from cluster import Cluster
from harness import same, test
from tcp_relay import Relay


@test("a forwarded write whose connection breaks is carried out once, whether it had arrived or not")
def broken_connection(scratch):
    cluster = Cluster(scratch)
    relays = {member: Relay(scratch, member) for member in cluster.members}
    cluster.start()
    relay, client = relays[cluster.leader()], cluster.client(cluster.follower())
    for key, delivers in ((b"lost on the way", False), (b"arrived in time", True)):
        relay.key, relay.delivers = key, delivers
        client.put(key)
        same(relay.key, None, "the relay has not seen the write")
        client.put(b"a later write")
        same(client.range(key).kvs[0].version, 1, key)
