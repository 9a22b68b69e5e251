"""The chart's optional values, and the how-to's sections that use them."""

import json
from pathlib import Path

from harness import LeftOut, has, same, test
from howto import CHECKOUT
from release import CTL, WAIT, eventually, plain_ctl

CRDS = CHECKOUT / "build/crds.yaml"


def write(release, name, value):
    Path(release.sub(name)).write_text(json.dumps(value), "utf-8")


@test("users get certificates and passwords, lose them again, and survive a reinstallation")
def users(release):
    release.sh("helm install db charts/moat --set members=1 --wait")
    release.follow("Add users")
    release.tls = release.certificate("app")
    release.sh(f"{CTL} --user app:YOUR_PASSWORD put /app/a 1")
    failing = "--set access.tests[0].user=app,access.tests[0].can=root"
    has(release.fails(f"helm upgrade db charts/moat --reuse-values {failing} {WAIT}"), "db-access")
    has(release.sh("kubectl logs -l app.kubernetes.io/component=access -c test"), "access.yaml:")

    release.sh("helm uninstall db\nkubectl wait --for=delete --timeout=3m pod/db-0\n"
               f"helm install db charts/moat --set members=1 -f users.yaml {WAIT}")
    with release.client(release.address(0)) as client:
        same(client.value(b"/app/a"), b"1")
        client.refused(client.put, b"/other")
        release.sh(f"helm upgrade db charts/moat --reset-then-reuse-values {WAIT} "
                   "--set access.users.app=null")
        client.refused(client.range, b"/app/a")
    same(release.get("secret/db-user-app"), {})


@test("with plainHTTP, users with unusual names log in with passwords, which can change")
def plain_http(release):
    names = ["007", "yes", "A b: {{ $(HOME) }} \"é\""]
    rights = {"write": "/app/*", "limits": {"bytes": 20_000_000}}
    write(release, "access.yaml", {"users": dict.fromkeys(names, rights)})
    notes = release.sh(f"helm install etcd charts/moat --set plainHTTP=true {WAIT} "
                       "--set-file access=access.yaml")
    passwords = [release.sh(line) for line in notes.splitlines() if "base64 -d" in line]
    ctl = plain_ctl(release, "etcd")
    for name, password in zip(sorted([*names, "root"]), passwords, strict=True):
        release.sh(f"{ctl} --user '{name}' --password {password} put /app/a 1")
    has(release.fails(f"{ctl} get /app/a"), "user name is empty")
    release.sh("kubectl create secret generic own --from-literal=text=changed\n"
               f"helm upgrade etcd charts/moat --reuse-values {WAIT} "
               "--set auth.passwords.root.secret=own,auth.passwords.root.key=text\n"
               f"{ctl} --user root:changed user list\n{ctl} --user 007:{passwords[0]} get /app/a")


@test("subcharts serve a parent's pod that needs its password to become ready, and clients without a login")
def subchart(release):
    release.sh("mkdir -p app/charts app/templates && cp -r charts/moat app/charts")
    write(release, "app/Chart.yaml", {"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": [
        {"name": "moat", "version": "*", "alias": alias} for alias in ("etcd", "open")]})
    plain = {"members": 1, "plainHTTP": True}
    write(release, "app/values.yaml", {"etcd": plain, "open": plain | {"auth": {"enabled": False}}})
    version = release.sh("sed -n 's/^appVersion: //p' charts/moat/Chart.yaml").strip()
    login = "moat ctl --endpoints=app-etcd:2379 --user=root get a"
    container = {
        "name": "app", "image": f"localhost/moat:{version}",
        "env": [{"name": "ETCDCTL_PASSWORD",
                 "valueFrom": {"secretKeyRef": {"name": "app-etcd-password-root", "key": "password"}}}],
        "readinessProbe": {"exec": {"command": login.split()}},
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
                            "runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}}
    write(release, "app/templates/pod.yaml", {
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "app"}, "spec": {"containers": [container]}})
    release.sh("helm install app ./app --wait")
    release.sh(f"{plain_ctl(release, 'app-open')} put a 1")


@test("rendered templates run with existing Secrets and another user ID")
def existing_secrets(release):
    names = f"DNS:db.{release.namespace}.svc,DNS:*.db-headless.{release.namespace}.svc.cluster.local"
    values = "podSecurityContext.runAsUser=1000680000,podSecurityContext.fsGroup=1000680000"
    request = "openssl req -x509 -newkey rsa:2048 -nodes"
    for ca, keys in (("peers", ["peer"]), ("clients", ["server", "root"])):
        release.sh(f"{request} -subj /CN={ca} -keyout ca.key -out ca.crt")
        for key in keys:
            release.sh(f"{request} -subj /CN={key} -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt "
                       f"-addext basicConstraints=CA:false -addext 'subjectAltName={names}'\n"
                       f"kubectl create secret generic own-{key} --from-file=ca.crt,tls.crt,tls.key")
            values += f",tls.existingSecret.{key}=own-{key}"
    for bootstrap in ("true", "false"):
        release.sh(f"helm template db charts/moat --set {values},bootstrap={bootstrap} | kubectl apply -f -\n"
                   "kubectl rollout status statefulset/db")
    has(release.sh(f"{CTL} auth status"), "true")


@test("the how-to scales to five members, and then to one; a later scale-up needs only members")
def scale(release):
    release.install(3)
    release.follow("Scale")
    release.settled(1)
    release.scale(2)
    release.upgrade("members=3 --force-conflicts")
    release.settled(3)


@test("a required anti-affinity on the name moat leaves room for the Jobs and the backup writer")
def anti_affinity(release):
    term = {"topologyKey": "kubernetes.io/hostname",
            "labelSelector": {"matchLabels": {"app.kubernetes.io/name": "moat"}}}
    write(release, "values.yaml", {"members": 1, "backup": {"enabled": True}, "affinity": {
        "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}})
    release.follow("Back up", slice(2))
    release.sh(f"helm install db charts/moat -f values.yaml {WAIT}\nmoat backup status --wait 3m")


@test("an installation with a wrong image is repaired as Helm advises")
def wrong_image(release):
    release.sh("helm install db charts/moat --set image.tag=missing,image.pullPolicy=Never")
    release.has_pods(3)
    notes = release.sh("helm upgrade db charts/moat --reuse-values --set image.tag=")
    advice, = (line for line in notes.splitlines() if "delete pod" in line)
    release.sh(advice)
    release.start_writer()
    release.settled(3)


@test("the how-to recovers from one surviving volume, and a rollback does not recover again")
def recover(release):
    release.sh(f"helm install db charts/moat --wait\n{CTL} put a kept\nkubectl exec db-1 -- moat ctl get a")
    release.scale(0)
    release.sh("kubectl delete pvc data-db-0 data-db-2")
    release.scale(3)
    release.logs(0, "moat recover")
    eventually(lambda: release.run("kubectl exec db-1 -- moat version")[0], 0, "the start of db-1")
    release.follow("Recover from the loss of a quorum")
    members = release.members()
    same(len(members), 3)
    release.sh("helm rollback db --wait")
    release.upgrade("recover.enabled=false,pods=3 --wait")
    same(release.members(), members)
    has(release.sh(f"{CTL} get a"), "kept")


@test("with plainHTTP, every member knows the backup; a restore refuses data, and works in a new release")
def backup(release):
    release.sh(f"helm install db charts/moat --set plainHTTP=true --wait\n{CTL} put a old\n{CTL} put a new")
    release.follow("Back up")
    for address in map(release.address, range(3)):
        eventually(lambda at=address: release.sh(f"curl -s http://{at}:2381/metrics"),
                   "moat_server_backup_overdue{", "the writer's report")
    has(release.fails("helm upgrade db charts/moat --reuse-values --set pods=0,restore.enabled=true"),
        "db-0 still exists")
    release.upgrade("pods=0")
    release.has_pods(0)
    release.upgrade("restore.enabled=true")
    has(release.sh("kubectl wait --for=condition=failed --timeout=3m job/db-restore\n"
                   "kubectl logs job/db-restore"), "contains data")

    release.sh("helm uninstall db --wait\nkubectl delete pvc --all\n"
               "kubectl delete secret db-peer-ca db-client-ca\n"
               "helm install db charts/moat --set backup.enabled=true,pods=0,bootstrap=false "
               "--set restore.extraArgs[0]=--revision=2")
    release.follow("Restore")
    has(release.sh(f"{CTL} get a"), "old")


@test("the objects for cert-manager and the Prometheus Operator match their CRDs")
def custom_resources(release):
    if not CRDS.exists():
        raise LeftOut("the CRDs are missing; see tests/kubernetes/fetch-crds")
    release.sh(f"kubectl apply --server-side -f '{CRDS}'\nkubectl wait --for=condition=established crd --all")
    values = ("tls.certManager.enabled=true,bootstrap=true,backup.enabled=true,access.users.007.read=a,"
              "monitoring.podMonitor=true,monitoring.prometheusRule=true")
    for more in ("", ",tls.certManager.clientIssuer.name=own"):
        has(release.sh(f"helm template db charts/moat --set {values}{more} | "
                       "kubectl create --dry-run=server --validate=strict -f -"),
            "certificate.cert-manager.io/db-user-007", "podmonitor", "prometheusrule")
