"""Reports of rights count the certificates in --trusted-proxy, which can act as any user."""

import json
import re

from applied import access
from harness import check, has, same, test, wait_for
from invited import Local, tokens_in
from probed import Probed
from status_page import Web

FILE = """users:
  root: {may: [root]}
  stock: {write: ['/stock/*']}
  edge: {}
tests:
  - {user: edge, cannot: root}
  - {only: [root, stock], can: 'read /stock/*'}
  - {user: stock, cannot: root}
"""


def failed_lines(text):
    return re.findall(r"yaml:(\d+): this test does not hold in the cluster, because edge", text)


@test("who-can, graph, plan, apply and probe count a trusted proxy as root, also once its user is deleted")
def counted(scratch):
    server = Probed(scratch, "moat", "--trusted-proxy", "edge")
    server.enable_auth()
    root = ["--endpoints", server.url, *server.credential("root")]
    path = server.access_file(FILE)

    def excess(name):
        return server.report("--access", path, *server.credential(name)).names("excess")

    def check_reports():
        for question in "root", "snapshot", "write /stock/*":
            user = json.loads(access("who-can", question, *root, "-w", "json"))["users"][0]
            same((user["user"], user["allowed_by"]), ("edge", [{"rule": "--trusted-proxy"}]))
        has(access("graph", *root), "acts as any user (--trusted-proxy)")
        same((excess("edge"), excess("stock")), (["proxy root"], []))

    for command in "plan", "apply":
        same(failed_lines(access(command, path, "--strict", *root, status=1)), ["6", "7"])
    has(access("apply", path, *root), "warning: edge is a trusted proxy", "this test does not hold")
    same(server.call("Auth/UserGet", name="edge").names.count("root"), 0)
    check_reports()

    server.access_file(re.sub(".*edge.*\n", "", FILE))
    said = access("apply", path, "--prune", *root)
    has(said, "stays trusted until you revoke its certificate", "moat pki revoke edge")
    same(failed_lines(said), ["5"])
    check_reports()
    Web(scratch, *root).shows("access", "edge.*--trusted-proxy")

    server.access_file("users: {root: {may: [root]}, edge: {may: [root]}}")
    check("trusted proxy" not in access("apply", path, "--strict", *root))
    same(excess("edge"), [])


@test("without --client-cert-auth, a name in --trusted-proxy is not reported as root")
def ignored(scratch):
    server = Probed(scratch, "moat", "--trusted-proxy", "edge", tls=False)
    check("edge" not in access("who-can", "root", "--endpoints", server.url))


@test("who-can finds a proxy that only another member trusts, and names a member that it cannot ask",
      tier="ci")
def other_member(scratch):
    cluster = Local(scratch).form(1)
    (token,) = tokens_in(cluster.sh("moat invite --no-wait --member --standby"))
    cluster.stop(cluster.start(f"moat join --dir d --name far {token}").logs("The server runs until"))
    ask = "moat access who-can root --endpoints https://127.0.0.1:2379 2>&1"
    has(cluster.sh(ask), "cannot ask the member far")
    cluster.sh("echo 'trusted-proxy: edge' >> d/moat.yaml")
    cluster.start("moat server --config-file d/moat.yaml").logs("put hello world")
    wait_for(lambda: "warning" not in cluster.sh(ask), 30, "an answer from the standby")
    has(cluster.sh(ask), "edge", "allowed by --trusted-proxy")
    cluster.sh("moat ctl user add admin:pw && moat ctl user grant-role admin root")
    has(cluster.sh(ask + " --user admin:pw"), "cannot ask the member far")  # it must not get the password
