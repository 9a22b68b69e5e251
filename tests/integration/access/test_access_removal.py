"""A user that `apply --prune` has deleted stays removed once the printed commands have run."""

import json
import shlex

from applied import READ, READ_WRITE, ROOT, Store, write
from harness import MOAT, check, has, run, same, test
from invited import CA, Local, suggested
from mailbox_peer import Unattended


@test("the commands that apply --prune prints end a deleted user's certificate and open invitation",
      tier="ci")
def removal(scratch):
    cluster = Local(scratch).form(1)
    cluster.enrol("--user sales --write '/sales/*'", "--dir sales")
    spare, other = (cluster.invite(f"--user {name} --write '/{name}/*'") for name in ("sales", "stock"))
    cluster.sh("moat ctl put /sales/a 1; echo 'users: {root: {may: [root]}}' > a.yaml")
    said = cluster.sh("moat access apply a.yaml --prune")
    has(said, "moat access ssh")
    revoke, leases, keys = suggested(said)
    has(cluster.sh(revoke), "sales: 1 invitation(s) cancelled", "sales: 1 certificate(s) revoked")
    has(cluster.sh(leases), "found 1 leases")  # the attendant's heartbeat
    same(cluster.sh(keys).split(), ["/sales/a"])
    cluster.fails(f"moat join --dir again {spare}")
    check("sales" not in cluster.sh("moat ctl user list"))
    same(suggested(cluster.sh("moat access apply a.yaml --prune")), [])
    cluster.sh(f"moat join --dir stock {other}")

    cluster.invite("--user new --read /a")  # a name without a certificate
    has(cluster.sh("moat pki revoke new"), "new: 1 invitation(s) cancelled")
    cluster.sh(f"cd {CA}/invitations && for f in *; do [ $f = lock ] || echo damaged > $f; done")
    has(cluster.fails("moat pki revoke stock"), "an invitation for stock may still be open", "is damaged")
    has(cluster.sh("moat pki inspect stock"), "revoked")


@test("pki revoke cancels a name's invitation while the cluster is down", tier="soak")
def cluster_down(scratch):
    cluster = Unattended(scratch)
    cluster.invite("--user sales --read /a")
    cluster.stop(*cluster.programs)
    has(cluster.fails("moat pki revoke sales --dir ca"), "not in effect in the cluster yet")
    same([i["state"] for i in cluster.invitations().values()], ["cancelled"])


@test("apply --prune quotes names and keys in its commands, and lists only keys that the user could write")
def unusual_names(scratch):
    role = [(READ_WRITE, b"-it's $x/", b"-it's $x0"), (READ_WRITE, b"a\x1b", b""), (READ_WRITE, b"b", b"x"),
            (READ, b"shared", b"")]
    store = Store(scratch, "moat").build({"r": role}, {"a; b": ["r"]})
    store.call("/etcdserverpb.KV/Put", key=b"-it's $x/1")
    words = ("apply", write(scratch, "users: {root: {may: [root]}}"), *ROOT, "-w", "json")
    same(json.loads(store.access(*words))["remains"], [])
    said = "\n".join(json.loads(store.access(*words, "--prune"))["remains"])
    has(said, '# and "a\\x1b"', "# and [b, x)")
    revoke, _, keys = map(shlex.split, suggested(said))
    same(revoke, ["moat", "pki", "revoke", "a; b"])
    same(run([MOAT, *keys[1:3], "--password", "pw", *keys[3:]])[1].strip(), b"-it's $x/1", keys)


@test("apply mentions the SSH files even if the file has no ssh entry left and the cluster does not change")
def last_ssh_entry(scratch):
    store = Store(scratch, "moat").build({}, {})
    words = ("apply", write(scratch, "users: {root: {may: [root]}, sales: {}}"), *ROOT)
    for outcome in ("Applied in", "No changes."):
        has(store.access(*words), outcome, "moat access ssh")
