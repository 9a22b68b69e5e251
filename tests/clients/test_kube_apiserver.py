"""The real kube-apiserver, across a restore from a backup and a switch from etcd."""

import json

import backup_howto
import buckets
from apiserver import FLAGS, MAKE_FILES, MAPS, PROGRAM, ApiServer, request, response_to, serving
from harness import MOAT, check, has, run, same, test
from hosts import Site
from howto import CHECKOUT
from invited import tokens_in
from switching import Switching


def create(name):
    status, created = request("POST", MAPS, {"metadata": {"name": name}, "data": {"of": name}})
    same(status, 201, created)
    return created


def start_apiserver(site):
    """It runs on the admin host, with the client directory `kube`."""
    endpoints = ",".join(f"https://10.0.0.{n}:2379" for n, _ in enumerate(site.names, 1))
    server = site.lab.start(
        f"{PROGRAM} --etcd-servers {endpoints} --etcd-cafile kube/servers.pem --etcd-certfile kube/cert.pem "
        f"--etcd-keyfile kube/key.pem {FLAGS}")
    return serving(server)


@test("its objects come back from a bucket by the how-to, and an older watch must list again")
def from_a_bucket(scratch):
    scratch.not_on("etcd-3.4", "is not what the how-to is about")
    scratch.not_on("etcd-3.7", "is not what the how-to is about")
    site = Site(scratch, *backup_howto.MEMBERS)
    backup_howto.create_cluster(site)
    bucket = buckets.Mock(scratch)
    backup_howto.start_backup(site.shell, bucket)
    token, = tokens_in(site.sh("etcd-1", "moat invite --no-wait --user kube --root"))
    site.shell.sh(f"moat join --dir kube {token} && {MAKE_FILES}")
    server = start_apiserver(site)
    kept = create("kept")
    backup_howto.await_backup(site.shell)
    site.shell.sh("systemctl stop moat-backup")
    same(request("DELETE", MAPS + "/kept")[0], 200)
    seen = int(create("lost")["metadata"]["resourceVersion"])  # an informer would resume from here
    server.kill()

    backup_howto.restore(site, bucket)
    start_apiserver(site)
    same(request("GET", MAPS)[1]["items"], [{k: kept[k] for k in ("metadata", "data")}])
    _, event = request("GET", f"{MAPS}?watch=1&resourceVersion={seen}&timeoutSeconds=10")
    same(event and (event["type"], event["object"].get("code")), ("ERROR", 410), event)
    status, refusal = request("GET", f"{MAPS}?resourceVersion={seen}&resourceVersionMatch=Exact")
    same(status, 410, refusal)
    listed = request("GET", MAPS)[1]["metadata"]["resourceVersion"]
    new = create("new")
    check(int(listed) > seen, listed, "is not after", seen)
    same(request("GET", f"{MAPS}?watch=1&resourceVersion={listed}")[1], {"type": "ADDED", "object": new})


@test("it keeps serving, and an open watch gets every change, while etcd is switched to moat")
def switch_from_etcd(scratch):
    scratch.not_on("etcd-3.4", "is what the switch starts from")
    scratch.not_on("etcd-3.7", "is what the switch starts from")
    # A spurious election would fail a request, which kube-apiserver does not repeat.
    cluster = Switching(scratch, "3.6", tls=True, flags=["--election-timeout=2000"]).start()
    server = ApiServer(scratch, "--etcd-servers", ",".join(member.url for member in cluster.members),
                       "--etcd-cafile=ca.pem", "--etcd-certfile=client.pem", "--etcd-keyfile=client.key")
    scratch.servers.append(server)
    serving(server.spawn())
    created = []
    with response_to("GET", f"{MAPS}?watch=1") as watch:

        def works():
            for _ in range(10):  # requests go to the members in turn
                created.append(create(f"map-{len(created):02}"))
                same(json.loads(watch.readline() or "null"), {"type": "ADDED", "object": created[-1]})
            same([item["metadata"] for item in request("GET", MAPS)[1]["items"]],
                 [item["metadata"] for item in created])

        for i in cluster.leader_last():
            works()
            cluster.stop(i)
            works()
            cluster.swap(i)
        works()
        cluster.wait_for_takeover()
        works()
    with response_to("GET", "/readyz/etcd") as ready:
        same(ready.read(), b"ok")


@test("bench/apiserver sends its load through two compactions without a failed request")
def benchmark(scratch):
    scratch.not_on("etcd-3.4", "is not started by this test")
    scratch.not_on("etcd-3.7", "is not started by this test")
    status, out, err = run([CHECKOUT / "bench/apiserver", f"--moat={MOAT}", "--no-37", "--nodes=20",
                            "--pods=20", "--seconds=2"], text=True, timeout=600)
    same(status, 0, out + err)
    has(out, "update 20 nodes and 20 pods", "compactions")
