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


def hide_server(db, label):
    """While a selector hides the server from its Service, a Job waits with its file mounted."""
    db.sh(f"""kubectl patch service db -p '{{"spec": {{"selector": {{"hidden": {label}}}}}}}'""")


def pods_of(job):
    return f"-l job-name={job.partition('/')[2]}"


def waits_for_server(db, job):
    state = f"kubectl get pod {pods_of(job)} -o jsonpath={{..initContainerStatuses[0].state}}"
    eventually(lambda: db.sh(state), "running", job)


def is_refused(db, job):
    state = f"kubectl get pod {pods_of(job)} -o jsonpath={{..containerStatuses[0].state}}"
    eventually(lambda: db.sh(state), "terminated", job)
    has(db.sh(state), "another apply may have used a newer file")


@test("with kubectl apply, users end and return, the image can change, and an outdated Job changes nothing")
def rendered(db):
    succeeds(db, apply(db, "newInstallation=true"))
    later = f"{OWN_SECRETS},bootstrap=false"
    db.sh("load-image other")
    for values, users in ((f"{later},{APP}", ["app", "root"]), (later, ["root"])) * 2:
        succeeds(db, apply(db, values))
        same(db.users(), users)

    hide_server(db, '"yes"')
    outdated = apply(db, f"{later},{APP}")
    waits_for_server(db, outdated)
    current = apply(db, f"{later},image.tag=other")
    db.sh("kubectl rollout status statefulset/db")
    hide_server(db, "null")
    succeeds(db, current)
    is_refused(db, outdated)
    same(db.users(), ["root"])


@test("the Job of a failed upgrade, which Helm leaves behind, changes nothing after the next upgrade")
def failed_upgrade(db):
    deploy(db, "auth.prune=false")
    db.sh(f"{CTL} user add manual:pw")
    hide_server(db, '"yes"')
    # As Helm 3 does. Without server-side apply, an upgrade removes only what the deployed revision has.
    upgrade = "helm upgrade db charts/moat --server-side=false --reset-values --set members=1"
    db.fails(f"{upgrade},{APP} {WAIT} --timeout 3s")
    jobs = "kubectl get job -l app.kubernetes.io/component=access -o name"
    outdated, = db.sh(jobs).split()
    waits_for_server(db, outdated)
    db.sh(f"{upgrade},auth.prune=false,access.users.other.read=a")
    # The newer Job could delete the older one's ticket, which would hide a missing check.
    current, = set(db.sh(jobs).split()) - {outdated}
    db.sh(f"kubectl delete {current} --cascade=foreground")
    hide_server(db, "null")
    is_refused(db, outdated)
    same(db.users(), ["manual", "root"])


@test("after a partly applied upgrade, the how-to's rollback deletes the user that the upgrade has added")
def partly_applied(db):
    deploy(db, "auth.prune=false")
    invalid = "extraEnv[0].name=a=b"
    has(db.fails(f"helm upgrade db charts/moat --reuse-values --set {APP},{invalid}"), "StatefulSet")
    eventually(db.users, ["app", "root"], "the users")
    db.follow("Roll back")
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
