"""Access that the values withdraw ends, and a replaced key stays invalid."""

from harness import check, has, same, test
from release import CTL, WAIT, eventually, plain_ctl

APP = "access.users.app.write=/app/*"
OWN_SECRETS = "tls.existingSecret.peer=db-peer,tls.existingSecret.server=db-server," \
              "tls.existingSecret.root=db-user-root"


def deploy(db, values):
    """Install or upgrade with exactly these values, and wait for the Jobs."""
    db.sh(f"helm upgrade --install db charts/moat --reset-values --set members=1,{values} {WAIT}")


@test("an upgrade or rollback to values without a user deletes that user, but none that was added by hand")
def withdrawn_user(db):
    deploy(db, "auth.prune=false")
    db.sh(f"{CTL} user add manual:pw")
    for withdraw in (lambda: db.sh(f"helm rollback db 1 {WAIT}"), lambda: deploy(db, "auth.prune=true")):
        deploy(db, f"auth.prune=false,{APP}")
        db.tls = db.certificate("app")
        with db.client(db.address(0)) as client:
            client.put(b"/app/a", b"1")
            withdraw()
            client.refused(client.put, b"/app/a")
        same(db.users(), ["manual", "root"])
    db.sh(f"helm rollback db 2 {WAIT}")
    same(db.users(), ["app", "manual", "root"])


@test("a password ends when its entry or plainHTTP is removed; a generated one survives a reinstallation")
def withdrawn_password(db):
    deploy(db, "plainHTTP=true")
    generated = db.sh("kubectl get secret db-password-root -o jsonpath='{.data.password}' | base64 -d")
    db.sh("helm uninstall db --wait\nkubectl wait --for=delete --timeout=3m pod/db-0")
    deploy(db, "plainHTTP=true")
    db.sh(f"{plain_ctl(db)} --user root:{generated} get a")
    db.sh("kubectl create secret generic own --from-literal=password=pw")
    deploy(db, f"{APP},auth.passwords.app.secret=own")
    has(db.fails(f"{CTL} --user root:{generated} get a"), "authentication failed")
    db.sh(f"{CTL} --user app:pw put /app/a 1")
    deploy(db, APP)
    has(db.fails(f"{CTL} --user app:pw put /app/a 1"), "authentication failed")


@test("changing auth.enabled to true enables authentication in a cluster that has data")
def enabled_later(db):
    deploy(db, "auth.enabled=false")
    has(db.sh(f"{CTL} put a 1\n{CTL} auth status"), "Status: false")
    deploy(db, "auth.enabled=true")
    has(db.sh(f"{CTL} auth status"), "Status: true")


def apply(db, values):
    """Deploy without Helm, and return the name of the access Job."""
    names = db.sh(f"helm template db charts/moat --set members=1,{values} | kubectl apply -o name -f -")
    return next((name for name in names.split() if name.startswith("job.batch/db-access")), None)


def succeeds(db, job):
    eventually(lambda: bool(db.get(job)), False, f"whether {job} exists")


@test("with kubectl apply, users end and return, the image can change, and an outdated Job changes nothing")
def rendered(db):
    succeeds(db, apply(db, "newInstallation=true"))
    later = f"{OWN_SECRETS},bootstrap=false"
    db.sh("load-image other")
    for values, users in ((f"{later},{APP}", ["app", "root"]), (later, ["root"])) * 2:
        succeeds(db, apply(db, values))
        same(db.users(), users)

    # While a selector hides the server from its Service, the first Job waits with its file mounted.
    db.sh("kubectl patch service db -p '{\"spec\": {\"selector\": {\"hidden\": \"yes\"}}}'")
    outdated = apply(db, f"{later},{APP}")
    pod = f"kubectl get pod -l job-name={outdated.partition('/')[2]} -o jsonpath="
    eventually(lambda: db.sh(pod + "{..initContainerStatuses[0].state}"), "running", "the first Job")
    current = apply(db, f"{later},image.tag=other")
    db.sh("kubectl rollout status statefulset/db\n"
          "kubectl patch service db -p '{\"spec\": {\"selector\": {\"hidden\": null}}}'")
    succeeds(db, current)
    eventually(lambda: db.sh(pod + "{..containerStatuses[0].state}"), "couldn't find key", "the first Job")
    same(db.users(), ["root"])


@test("the doctor finds nothing, and after the how-to has replaced a leaked key, no revision restores it")
def leaked_key(db):
    db.sh(f"helm install db charts/moat {WAIT}\n{CTL} put a kept")
    has(db.sh("kubectl exec db-0 -- moat doctor"), "No problems found")
    leaked = db.certificate("root")
    db.follow("Replace a leaked key")
    has(db.fails("helm rollback db 1"), "no 1 version")
    same(db.sh("kubectl get secret -l owner=helm -o name").split(), ["secret/sh.helm.release.v1.db.v2"])
    current = db.certificate("root")
    check(current[0] != leaked[0], "the CA is the same")
    for pod in range(3):
        db.tls = current
        with db.client(db.address(pod)) as client:
            same(client.value(b"a"), b"kept")
        db.tls = [current[0], *leaked[1:]]
        with db.client(db.address(pod)) as client:
            client.refused(client.range, b"a", timeout=3)


@test("a rollback that loses the quorum does not block the upgrade that repairs it")
def failed_rollback(db):
    deploy(db, APP)
    db.upgrade("members=3")
    db.start_writer()
    db.settled(3)
    db.sh("helm rollback db 1 --timeout 30s")
    db.has_pods(1)
    db.upgrade(f"members=3,pods=3 {WAIT}")
    db.settled(3)
    same(db.users(), ["app", "root"])
