"""The chart, with Helm 3 and 4 and a kube-apiserver. No pod runs here; see tests/kubernetes for that."""

import base64
import json
import os
import re
import shutil
from pathlib import Path

from apiserver import PORT, TOKEN, ApiServer, request, serving
from harness import MOAT, LeftOut, check, has, run, same, test
from howto import CHECKOUT
from setting import CLIENTS, python_module

yaml = python_module("yaml")
CHART = CHECKOUT / "charts/moat"
ALERTS = CHECKOUT / "docs/alerts.yml"
VERSIONS = (3, 4)
if not all(os.access(f"{CLIENTS}/helm{version}", os.X_OK) for version in VERSIONS):
    raise LeftOut("helm is missing; see tools/clients")
ODD_TEXTS = ["007", "yes", "1e3", "null", "app", "App", "a.b", "a-b", "-", "é日本", "a: b #c", "'\"\\",
             "{{ fail }}", "$(HOME)", "a\n---\nkind: Pod", "<no value>", "x" * 64]
OWN_SECRETS = ",".join(f"tls.existingSecret.{key}=own-{key}" for key in ("peer", "server", "root"))


class Helm:
    """One version of helm, which knows only this test's kube-apiserver."""

    def __init__(self, scratch, version=4):
        self.home = Path(scratch.path)
        self.namespace = f"helm{version}"
        self.program = f"{CLIENTS}/helm{version}"

    def __call__(self, *words, status=0):
        found, output, errors = run([self.program, *words], text=True, env={
            "HOME": self.home, "HELM_NAMESPACE": self.namespace, "HELM_KUBETOKEN": TOKEN,
            "HELM_KUBEAPISERVER": f"https://127.0.0.1:{PORT}", "HELM_KUBEINSECURE_SKIP_TLS_VERIFY": "true"})
        same(found, status, f"{words}: {output[:1000]}{errors}")
        return errors if status else output

    def render(self, *words, name="db", chart=CHART, new=True):
        """Return the objects by KIND/NAME."""
        text = self("template", name, chart, *words, *["--set=newInstallation=true"] * new)
        objects = list(filter(None, yaml.load_all(text, yaml.CSafeLoader)))
        named = {f"{each['kind']}/{each['metadata']['name']}": each for each in objects}
        same(len(named), len(objects), "objects with different names")
        return named

    def file(self, text):
        (self.home / "input").write_text(text, "utf-8")
        return self.home / "input"

    def upgrade(self, values, status=0):
        return self("upgrade", "db", CHART, "--reuse-values", "--timeout=20s", "--set", values, status=status)

    def api(self, method, path, body=None):
        group = {"jobs": "apis/batch", "statefulsets": "apis/apps"}.get(path.split("/")[0], "api")
        status, response = request(method, f"/{group}/v1/namespaces/{self.namespace}/{path}", body)
        check(status < 300, path, response)
        return response

    def complete_jobs(self):
        for job in self.api("GET", "jobs")["items"]:
            self.api("PUT", f"jobs/{job['metadata']['name']}/status", job | {"status": {"succeeded": 1}})

    def may_bootstrap(self):
        has_job = any("bootstrap" in job["metadata"]["name"] for job in self.api("GET", "jobs")["items"])
        same("bootstrap-until=" in self.api("GET", "configmaps/db-members")["data"]["members"], has_job)
        return has_job

    def secrets(self):
        return {each["metadata"]["name"]: each.get("data") for each in self.api("GET", "secrets")["items"]
                if each["metadata"]["name"].startswith("db-")}


def pods_in(objects):
    """Return the pod templates by component."""
    specs = [each["spec"].get("jobTemplate", each)["spec"] for each in objects.values() if "spec" in each]
    pods = [spec["template"] for spec in specs if "template" in spec]
    return {pod["metadata"]["labels"]["app.kubernetes.io/component"]: pod for pod in pods}


@test("the packed chart is reproducible, passes the linter, and has the program's version and the alerts")
def packed(scratch):
    version = run([CHECKOUT / "tools/version"], text=True)[1].strip()
    archive = Path(scratch.path, f"moat-{version}.tgz")

    def pack(source, number):
        return run(["env", f"MOAT_VERSION={number}", "SOURCE_DATE_EPOCH=1", CHECKOUT / "tools/dist/chart",
                    source, scratch.path], text=True)

    has(pack(CHART.parent, "9.9.9")[2], 'Set "version: 9.9.9"')
    same(pack(CHART.parent, version), (0, "", ""))
    first = archive.read_bytes()
    shutil.copytree(CHART, scratch.sub("moat"), copy_function=shutil.copyfile)
    same(pack(scratch.path, version), (0, "", ""))
    check(archive.read_bytes() == first, "the archives differ")
    for helm in (Helm(scratch, each) for each in VERSIONS):
        helm("lint", "--strict", archive)
        objects = helm.render("--set=monitoring.prometheusRule=true", chart=archive)
        same(objects["PrometheusRule/db"]["spec"], yaml.safe_load(ALERTS.read_bytes()))
        same(pods_in(objects)["server"]["spec"]["containers"][0]["image"], f"localhost/moat:{version}")


@test("an invalid value is refused with its name")
def invalid(scratch):
    helm = Helm(scratch)
    for values, text in {
        "members=0": "members",
        "members=three": "members",
        "replicas=3": "replicas",
        "pods=2": "--set pods=3",
        "plainHTTP=no": "plainHTTP",
        "storage.size=8GB": "storage/size",
        "fullnameOverride=1.db": "fullnameOverride",
        "access.users.a.wirte=x": "wirte",
        "access.users.a.read[0]=7": "users/a/read",
        f"access.users.{'x' * 65}.read=x": "access.users",
        "access=text": "access is not an access file",
        "access=users: {007: {}}": "in quotes",
        "access=users: {a: {}},backup.enabled=true": "backup.enabled requires",
        "access.users.a/b.read=x,plainHTTP=true": "cannot have a password",
        "access.users.a.read=x,auth.enabled=false": "auth.enabled",
        "auth.passwords.nobody.secret=x": "auth.passwords",
        "restore.enabled=true": "restore.enabled requires pods=0",
        "recover.enabled=true": "recover.enabled requires pods=0",
        "pods=0,recover.enabled=true,restore.enabled=true": "only one of restore.enabled",
        "pods=0,recover.enabled=true,recover.member=3": "recover.member",
        f"{OWN_SECRETS},backup.enabled=true": "tls.existingSecret.backup",
        f"{OWN_SECRETS},tls.certManager.enabled=true": "only one of tls.existingSecret",
        f"{OWN_SECRETS},tls.existingSecret.peer=own-server": "tls.existingSecret.peer",
        "tls.certManager.peerIssuer.name=a,tls.certManager.clientIssuer.name=a": "peerIssuer",
        "extraArgs[0]=--initial-cluster-state=new": "extraArgs",
        "image.tag=0.4.0": "image.tag",
    }.items():
        has(helm("template", "db", CHART, "--set", f"newInstallation=true,{values}", status=1), text)


@test("names and values stay text, and large numbers stay integers")
def odd_values(scratch):
    users = {text: {"read": [{"key": text}], "limits": {"bytes": 20_000_000_000}} for text in ODD_TEXTS}
    annotations = {f"a{i}": text for i, text in enumerate(ODD_TEXTS)}
    values = {"access": {"users": users, "tests": [{"only": ["app"], "can": "read app"}]}, "plainHTTP": True,
              "podAnnotations": annotations, "extraArgs": [f"--cors={text}" for text in ODD_TEXTS]}
    for helm in (Helm(scratch, each) for each in VERSIONS):
        objects = helm.render("-f", helm.file(json.dumps(values)), "--namespace=007", name="no")
        same({each["metadata"]["namespace"] for each in objects.values()}, {"007"})
        check(all(re.fullmatch(r"\w+/no([-a-z0-9]*[a-z0-9])?", name) for name in objects), *objects)
        access = objects["ConfigMap/no-access"]["data"]["access.yaml"]
        same(json.loads(access, parse_float=str)["users"], users | {"root": {"may": "root"}})
        status, *output = run([MOAT, "access", "test", helm.file(access)])
        same(status, 0, output)
        pods = pods_in(objects)
        same(pods["server"]["metadata"]["annotations"], annotations)
        same(pods["server"]["spec"]["containers"][0]["args"][-len(ODD_TEXTS):],
             [flag.replace("$", "$$") for flag in values["extraArgs"]])
        passwords = pods["access"]["spec"]["volumes"][-1]["projected"]["sources"]
        secrets = {each["secret"]["items"][0]["path"]: each["secret"]["name"] for each in passwords}
        for user in users:
            secret = objects["Secret/" + secrets[user].replace("password", "user")]
            pem = base64.b64decode(secret["data"]["tls.crt"])
            has(base64.b64decode(pem.split(b"-----")[2]), bytes([len(user.encode())]) + user.encode())


@test("scaling changes no pod, and with own certificates and bootstrap=false, every rendering is the same")
def stable(scratch):
    helm = Helm(scratch)
    small, large = (pods_in(helm.render(f"--set=backup.enabled=true,members={n}")) for n in (1, 5))
    same(small | {"access": None}, large | {"access": None})  # every change has a new access Job
    for tls in (OWN_SECRETS, "tls.certManager.enabled=true"):
        first, second = (helm.render(f"--set={tls},bootstrap=false", new=False) for _ in range(2))
        same(first, second)
        same(sorted(pods_in(first)), ["access", "server"])


@test("without a cluster, rendering fails and names each value that would keep the keys or the data")
def rendered(scratch):
    names = ("tls.existingSecret", "auth.passwords.root", "auth.passwords.app", "bootstrap=false")
    plain = "plainHTTP=true,access.users.app.read=a"
    for helm in (Helm(scratch, each) for each in VERSIONS):
        for values, missing in {
            plain: names,
            "bootstrap=true": names[:1],
            "tls.certManager.enabled=true": names[3:],
            f"{OWN_SECRETS},bootstrap=false,{plain},auth.passwords.root.secret=own": names[2:3],
        }.items():
            refusal = helm("template", "db", CHART, "--set", values, status=1)
            same(tuple(name for name in names if name in refusal), missing, values)
            has(refusal, "--set newInstallation=true")


@test("every optional value may be null")
def nulls(scratch):
    required = json.loads((CHART / "values.schema.json").read_bytes())["required"]
    optional = yaml.safe_load((CHART / "values.yaml").read_bytes()).keys() - required
    objects = Helm(scratch).render(*(f"--set={name}=null" for name in optional))
    same(objects["StatefulSet/db"]["spec"]["replicas"], 3)


@test("two aliases in a parent chart have their own names and no hooks, also with the longest release name")
def subchart(scratch):
    parent = Path(scratch.sub("app"))
    shutil.copytree(CHART, parent / "charts/moat")
    (parent / "Chart.yaml").write_text(json.dumps({
        "apiVersion": "v2", "name": "app", "version": "1.0.0",
        "dependencies": [{"name": "moat", "version": "*", "alias": alias, "condition": f"{alias}.enabled"}
                         for alias in ("etcd", "meta_Store2")]}), "utf-8")
    values = "--set=global.x=1,etcd.enabled=true,etcd.plainHTTP=true,meta_Store2.backup.enabled=true"
    values += ",etcd.newInstallation=true,meta_Store2.newInstallation=true"
    for helm in (Helm(scratch, each) for each in VERSIONS):
        objects = helm.render(values, chart=parent)
        first, second = (objects[f"Service/db-{alias}"]["spec"] for alias in ("etcd", "meta-store2"))
        check(first["selector"] != second["selector"], "both Services select the same pods")
        check("helm.sh/hook" not in str(objects), "a hook would wait for the parent's pods")
        for each in helm.render(values, chart=parent, name="x" * 53).values():
            limit = {"CronJob": 52, "StatefulSet": 52, "Secret": 253}.get(each["kind"], 63)
            check(len(each["metadata"]["name"]) <= limit, each["metadata"])


def all_pods(helm):
    pods = {}
    for values in ("backup.enabled=true", "pods=0,restore.enabled=true", "pods=0,recover.enabled=true"):
        pods |= pods_in(helm.render("--set", values))
    same(sorted(pods), ["access", "backup", "bootstrap", "drill", "recover", "restore", "server"])
    return pods


@test("only servers have the name label moat, and the NetworkPolicy admits the pods that connect to them")
def labels(scratch):
    helm = Helm(scratch)
    pods = {name: pod["metadata"]["labels"] for name, pod in all_pods(helm).items()}
    same([name for name, found in pods.items() if found["app.kubernetes.io/name"] == "moat"], ["server"])
    policy = helm.render("--set=networkPolicy.clients[0].podSelector.matchLabels.a=b")["NetworkPolicy/db"]
    peers, _, clients = (
        {name for name, found in pods.items() for source in rule.get("from", [])
         if source["podSelector"]["matchLabels"].items() <= found.items()}
        for rule in policy["spec"]["ingress"])
    same((peers, clients), ({"server", "bootstrap"}, set(pods)))


def admits_pods(helm):
    pods = all_pods(helm)
    same({name for name, pod in pods.items() if "db-restore-key" in str(pod)}, {"drill", "restore"})
    pods["server"]["spec"]["volumes"].append({"name": "data", "emptyDir": {}})
    for name, pod in pods.items():
        same((pod["spec"]["automountServiceAccountToken"], pod["spec"]["enableServiceLinks"]), (False, False))
        pod["metadata"]["name"] = name
        helm.api("POST", "pods?dryRun=All&fieldValidation=Strict", pod)
    del pods["server"]["spec"]["securityContext"]
    _, refusal = request("POST", f"/api/v1/namespaces/{helm.namespace}/pods", pods["server"])
    has(refusal["message"], "PodSecurity")


def bootstraps_once(helm):
    has(helm("install", "db", CHART), f"https://db.{helm.namespace}.svc:2379", "db-user-root")
    secrets = helm.secrets()
    same([job["spec"].get("ttlSecondsAfterFinished") for job in helm.api("GET", "jobs")["items"]
          if "access" in job["metadata"]["name"]], [86400])
    helm.upgrade("members=1")
    check(helm.may_bootstrap(), "the repair of an installation has lost the permission")
    for values, permitted in (("members=3", False), ("bootstrap=true", True), ("members=5", False)):
        helm.complete_jobs()
        helm.upgrade(values)
        same(helm.may_bootstrap(), permitted, values)
    helm("upgrade", "db", CHART, "--set=members=5,podLabels.-=x", status=1)
    helm.upgrade("members=5")
    check(not helm.may_bootstrap(), "a failed upgrade has renewed the permission")
    helm("rollback", "db", "1")
    helm.upgrade("members=5")
    check(not helm.may_bootstrap(), "an upgrade has renewed the permission of an old revision")
    same(helm.secrets(), secrets)
    objects = helm.render("--dry-run=server", "--set=members=5", new=False)
    check("bootstrap" not in pods_in(objects), "a rendering that sees the release has renewed the permission")
    same(objects["Secret/db-client-ca"]["data"], secrets["db-client-ca"])
    objects = helm.render("--dry-run=server", "--is-upgrade", "--set=members=5", new=False)
    same([each["spec"].get("ttlSecondsAfterFinished") for each in objects.values() if each["kind"] == "Job"],
         [0], "a rendered Job must disappear, so that a return to its values runs it again")


def refuses_unsafe_steps(helm):
    helm.upgrade("members=3,plainHTTP=true")
    secrets = helm.secrets()
    has(helm.upgrade("members=1", status=1), "--set members=1,pods=3", "--set pods=1")
    has(helm.upgrade("pods=0,recover.enabled=true", status=1), "data-db-0 does not exist")
    has(helm.upgrade("storage.size=9Gi", status=1), "--set storage.size=8Gi")
    ready = {"status": {"replicas": 3, "readyReplicas": 3}}
    helm.api("PUT", "statefulsets/db/status", helm.api("GET", "statefulsets/db") | ready)
    has(helm.upgrade("auth.passwords.root.secret=missing", status=1), "auth.passwords.root: there is no")
    helm.upgrade("pods=0,restore.enabled=true,tls.extraNames[0]=db.example.org")
    same([name for name, data in helm.secrets().items() if data != secrets[name]], ["db-server"])
    helm.complete_jobs()
    claim = helm.api("GET", "persistentvolumeclaims/data-db-0")
    helm.api("POST", "persistentvolumeclaims", claim | {"metadata": {"name": "data-db-2"}})
    has(helm.upgrade("pods=3,restore.enabled=false", status=1), "delete pvc data-db-2")
    helm("uninstall", "db")
    same(helm.api("GET", "persistentvolumeclaims/data-db-0"), claim)
    same(sorted(helm.secrets()), ["db-client-ca", "db-generated-passwords", "db-peer-ca"])
    helm("install", "db", CHART, "--set=plainHTTP=true")
    same(helm.secrets()["db-password-root"], secrets["db-password-root"])


def replaces_secrets(helm):
    before = helm.secrets()
    for name in ("db-password-root", "db-user-root"):
        helm.api("DELETE", f"secrets/{name}")
    has(helm.upgrade("members=3"), "db-user-root has a new key, but the old key still works")
    check(helm.secrets()["db-password-root"] != before["db-password-root"], "the password is the same")
    check("old key" not in helm.upgrade("access.users.app.read=a"), "a new user has no old key")
    helm.upgrade("plainHTTP=false")
    same([name for name, data in helm.secrets().items() if "password" in name and data], [])


def start_apiserver(scratch):
    server = ApiServer(scratch, "--etcd-servers", scratch.server().url,
                       "--disable-admission-plugins=ServiceAccount", log="apiserver.log")
    scratch.servers.append(server)
    serving(server.spawn())


@test("pods meet the restricted profile; upgrades keep the keys, bootstrap once, and refuse unsafe steps")
def installed(scratch):
    start_apiserver(scratch)
    helm = Helm(scratch, 3)  # tests/kubernetes uses Helm 4
    metadata = {"name": helm.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}
    same(request("POST", "/api/v1/namespaces", {"metadata": metadata})[0], 201)
    admits_pods(helm)
    bootstraps_once(helm)
    refuses_unsafe_steps(helm)
    replaces_secrets(helm)


@test("an upgrade from chart 0.4 is refused if a withdrawn password would stay, or the old hook still runs")
def untracked(scratch):
    if run(["git", "-C", CHECKOUT, "archive", "-o", scratch.sub("old.tar"), "7746ec72", "charts"])[0]:
        raise LeftOut("the checkout lacks the commit 7746ec72")
    shutil.unpack_archive(scratch.sub("old.tar"), scratch.path)
    start_apiserver(scratch)
    helm = Helm(scratch, 3)
    old, app, own = scratch.sub("charts/moat"), "access.users.app.read=a", "auth.passwords.app.secret=own"

    def upgrade(values, status=1):
        return helm("upgrade", "db", CHART, "--reset-values", "--set", values, status=status)

    for number, (before, after, refusal) in enumerate((
        (f"{app},plainHTTP=true", app, 'the password of "app"'),
        ("auth.passwords.root.secret=own", "members=3", "root's password"),
    )):
        helm.namespace = f"old{number}"
        helm("install", "db", old, "--create-namespace", "--no-hooks", "--set", before)
        has(upgrade(after), refusal, "chart 0.4")
        has(upgrade(before, 0), "a password that chart 0.4 has set stays valid")
        check("0.4" not in upgrade(after, 0), "the second upgrade warns too")

    helm.namespace = "hook"  # nothing completes the hook here
    helm("install", "db", old, "--create-namespace", "--timeout=1s", "--set", f"{app},{own}", status=1)
    has(upgrade(app), 'the password of "app"')
    running = {"status": {"startTime": "2026-01-01T00:00:00Z", "active": 1}}
    helm.api("PUT", "jobs/db-access/status", helm.api("GET", "jobs/db-access") | running)
    has(upgrade(f"{app},{own}"), "kubectl -n hook delete job db-access")
    helm.api("DELETE", "jobs/db-access?propagationPolicy=Background")
    upgrade(f"{app},{own}", 0)
