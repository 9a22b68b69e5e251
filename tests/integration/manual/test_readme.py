"""The README's commands work as they are written."""

from harness import has, same, test
from howto import Shell, blocks
from invited import Local, tokens_of


@test("the README's three commands give an ordinary user a cluster that requires a certificate")
def readme(scratch):
    cluster = Local(scratch)
    first, *others = blocks("README.md", "Create a cluster")[0].text.splitlines()
    same(len(others), 2)
    for line, token in zip(others, tokens_of(cluster.start(first), 2)):
        cluster.start(line.replace("TOKEN", token))
    for program in cluster.programs:
        program.logs("The server runs until")
    same(list(cluster.roles().values()), ["voter"] * 3)

    shell = Shell(cluster.lab, "ann")
    shell.follow("README.md", "Use the cluster")
    same(shell.sh("moat ctl get greeting"), "greeting\nhello\n")
    curl = "curl -s --cacert $ETCDCTL_CACERT ${ETCDCTL_ENDPOINTS%%,*}/version"
    has(shell.sh(curl + " --cert $ETCDCTL_CERT --key $ETCDCTL_KEY"), "etcdserver")
    shell.fails(curl)
