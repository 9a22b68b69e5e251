"""vip-manager gives an address to the host that a v2 key names, here in networks of our own."""

from harness import has, run, test, wait_for
from live import Live
from network import Switch
from setting import program, v2_flags

MANAGER = program("usr/bin/vip-manager")
ADDRESS = "10.77.0.100"
LEADER = "/service/test/leader"
WAIT_S_MAX = 30


def manager(host, name, url):
    flags = ["--ip", ADDRESS, "--netmask", "24", "--interface", "eth", "--interval", "100"]
    flags += ["--trigger-key", LEADER, "--trigger-value", name, "--dcs-endpoints", url]
    return Live(host.inside([MANAGER, *flags]))


@test(
    "the address follows the leader's key, and is given up when that expires or the server is gone"
)
def follows(scratch):
    store, one, two = Switch(scratch, 3).hosts
    url = f"http://{store.address}:2379"
    server = scratch.unstarted(
        *v2_flags(scratch.kind), "--listen-client-urls", url, "--advertise-client-urls", url
    )
    command = store.inside(server.command())
    server.command = lambda: command
    server.spawn()

    def lead(form):
        put = ["curl", "-sS", "-XPUT", f"{url}/v2/keys{LEADER}", "-d", form]
        _, out, err = run(one.inside(put))
        has((out + err).decode(), '"action":"set"')

    def comes_to(*hosts):
        def reached():
            found = tuple(h for h in (one, two) if ADDRESS + "/24" in h("ip", "address"))
            return found == hosts

        wait_for(reached, WAIT_S_MAX, f"the address to be at {[h.address for h in hosts]}")

    with manager(one, "one", url) as first, manager(two, "two", url):
        first.until("100: Key not found (/service)")
        lead("value=one")
        comes_to(one)
        lead("value=two&ttl=1000")
        comes_to(two)
        lead("refresh=true&ttl=1")
        comes_to()
        lead("value=one")
        comes_to(one)
        server.kill()
        comes_to()
        server.spawn()
        comes_to(one)
