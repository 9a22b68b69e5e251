"""`moat backup init`, and how the other commands find their settings, their keys and the cluster."""

import json
import os
import re
import shutil
import stat
from pathlib import Path

import etcd
from backuplab import Backup
from certificates import Certificates
from harness import MOAT, LeftOut, check, free_port, has, plain_environment, run, same, test, wait_for
from howto import CHECKOUT
from sshlab import Lab


class Folder:
    """A working directory, which is also the home directory."""

    def __init__(self, scratch, name="work"):
        self.path = Path(scratch.sub(name))
        self.path.mkdir(exist_ok=True)
        self.environment = {**plain_environment(), "HOME": str(self.path), "XDG_CONFIG_HOME": ""}

    def __call__(self, *words, status=0, said=b"", **variables):
        """Run `moat backup WORDS`; return both outputs as one text."""
        found, out, err = run([MOAT, "backup", *map(str, words)], cwd=self.path, input=said,
                              env={**self.environment, **variables})
        same(found, status, f"{words}:\n{out.decode()}{err.decode()}")
        check(not re.search(rb"(?m)^(Error|Warning|Note):", err), "expected moat:, warning: or note:", err)
        return (out + err).decode()

    def paste(self, said):
        """Run the command that a message suggests on a line of its own."""
        line = re.search(r"(?m)^  moat (backup .*)", said)[1]
        status, _, err = run(["sh", "-c", f'"$0" {line}', MOAT], cwd=self.path, env=self.environment)
        same(status, 0, f"{line}:\n{err.decode()}")

    def read(self, name):
        return (self.path / name).read_text("utf-8")

    def edit(self, pattern, replacement, to="edited.yaml"):
        """Write a changed copy of backup.yaml, and return the flag that selects it."""
        text, count = re.subn(pattern, replacement, self.read("backup.yaml"))
        check(count > 0, pattern, "is not in backup.yaml")
        (self.path / to).write_text(text, "utf-8")
        return "--config=" + to

    def files(self):
        return {str(p.relative_to(self.path)): p.read_bytes() for p in self.path.rglob("*") if p.is_file()}


def filled(scratch, *flags):
    """A backup with the key k, and its home directory."""
    server = scratch.server()
    server.start()
    with server.client() as client:
        client.put(b"k", b"a value to find")
    backup = Backup(scratch, server.url, *flags)
    backup.once()
    return backup, Folder(scratch, "backup")


def age_key(folder, name):
    """Make a key with age-keygen; return its recipient."""
    if not shutil.which("age-keygen"):
        raise LeftOut("age is not installed")
    same(run(["age-keygen", "-o", folder.path / name])[0], 0)
    return re.search(r"age1\w+", folder.read(name))[0]


@test("init writes private files, keeps the restore key out of the settings, and leaves only the marker")
def fresh(scratch):
    here = Folder(scratch)
    said = here("init", "../it's here/objects", "--keep", "30d", "--every", "1500ms", "--no-prune")
    has(said, "encrypted backup", "restore.key", "moat backup run")
    same(sorted(here.files()), ["backup.yaml", "restore.key"])
    same({stat.S_IMODE(path.stat().st_mode) for path in here.path.iterdir()}, {0o600})
    same(os.listdir(scratch.sub("it's here/objects")), ["moat-backup"])
    has(here.read("backup.yaml"), "keep: 30d\n", "every: 1500ms\n", "base-every: 24h\n", "no-prune: true\n")
    check("/../" not in here.read("backup.yaml"), "the target depends on the directory in which init ran")
    secret = re.search(r"AGE-SECRET-KEY-1(\w{58})\n", here.read("restore.key"))[1]
    marker = Path(scratch.sub("it's here/objects/moat-backup")).read_text("utf-8")
    check(secret not in said + marker + here.read("backup.yaml"), "the secret has leaked")
    has(here("init", ".", "--config", "inside/backup.yaml"), "inside the backup's directory")


@test("init overwrites no file and no backup, and leaves no file behind after a mistake")
def never_overwrites(scratch):
    here, other = Folder(scratch), Folder(scratch, "other")
    here("init", "objects")
    before = here.files()
    has(here("init", "new", status=2), "backup.yaml already exists")
    has(here("init", "new", "--config", "second.yaml", status=2), "restore.key already exists")
    objects, key = here.path / "objects", here.path / "restore.key"
    recipient = re.search(r"age1\w+", here.read("restore.key"))[0]
    for words, cause in (([objects], "already holds a backup"), ([], "URL is missing"),
                         ([objects, "--key", key, "--plaintext"], "is encrypted"),
                         (["a", "b"], "unexpected argument"), (["gs://bucket"], "s3://"),
                         (["new", "--keep", "0"], "--keep"), (["new", "--recipient", "age1x"], "--recipient"),
                         (["new", "--recipient", ""], "--recipient"), (["new", "--key", ""], "--key"),
                         (["new", "--plaintext", "--recipient", recipient], "cannot be used together"),
                         (["new", "--s3-region", "x"], "--s3-"), (["new", "-w", "yaml"], "json")):
        has(other("init", *words, status=2), cause)
    same((here.files(), other.files()), (before, {}))


@test("init can be repeated with the same arguments, also after the key was moved, but not with others")
def repeated(scratch):
    here, other = Folder(scratch), Folder(scratch, "other")
    server = scratch.server()
    server.start()
    other("init", "objects")
    recipient = re.search(r"age1\w+", other.read("restore.key"))[0]
    line = ["init", "objects", "--config", "etc/b.yaml", "--endpoints", server.url, "--user", "ann:secret"]
    has(here(*line, "-w", "json"), '"changed":true')
    has(here(*line, "-w", "json"), '"changed":false', '"created":false')
    (here.path / "etc/restore.key").rename(here.path / "safe")
    before = here.files()
    for flags in ([], ["--key", "safe"]):
        has(here(*line, *flags), "Nothing has changed")
    for flags in (["--keep", "3d"], ["--plaintext"], ["--user", "ann:other"], ["--recipient", recipient],
                  ["--key", other.path / "restore.key"]):
        has(here(*line, *flags, status=2), "already exists with other settings")
    same(here.files(), before)
    (here.path / "objects/moat-backup").unlink()
    has(here(*line, status=2), "there is no backup")


@test("init rejects the settings with which the writer could never run, and writes nothing")
def unusable_settings(scratch):
    here = Folder(scratch)
    files = Certificates(scratch)
    url = f"https://127.0.0.1:{free_port()}"
    for flags, cause in ((["--listen-metrics-urls", "127.0.0.1:2382"], "invalid --listen-metrics-urls"),
                         (["--listen-metrics-urls", url], "does not serve TLS"),
                         (["--listen-metrics-urls", "unix:///" + "a" * 120], "too long"),
                         (["--endpoints", url.replace("https", "htps")], "invalid endpoint"),
                         (["--endpoints", f"{url} {url}"], "comma-separated"),
                         (["--endpoints", "127.0.0.1:237900"], "invalid endpoint"),
                         (["--endpoints", url, "--user", "ann:"], "the password is empty"),
                         (["--endpoints", url, "--cacert", "absent.pem"], "absent.pem"),
                         (["--endpoints", url, "--cacert", "/dev/stdin"], "give the name of a file"),
                         (["--endpoints", url, "--cert", files.file("client.pem"),
                           "--cert-key", files.file("ca.pem")], "ca.pem")):
        has(here("init", "objects", *flags, status=2), cause)
    same(list(here.path.iterdir()), [])


@test("init on a full disk names the cause, and creates no backup whose key is lost")
def full_disk(scratch):
    small = Path(scratch.tmpfs("small", "size=4k"))
    here = Folder(scratch)
    has(here("init", "objects", "--config", small / "backup.yaml", status=1), "No space left")
    same((here.files(), list(small.iterdir())), ({}, []))
    (small / "filler").write_bytes(b"x")
    has(here("init", small / "objects", status=1), "No space left")
    same(here.files(), {})


@test("restore.key and the URL are enough after a disaster, whatever backup.yaml lies around")
def disaster(scratch):
    backup, home = filled(scratch)
    here = Folder(scratch)
    has(here("status", status=2), "backup.yaml", "moat backup status URL --key restore.key")
    typed = "key: " + "\r\n".join(re.findall(".{1,20}", home.read("restore.key").split()[-1].lower()))
    has(here("log", backup.dir, "--key", "-", "--values", said=typed.encode("utf-16")), "a value to find")
    here("init", "unrelated")
    has(here("status", backup.dir, "--key", backup.key), "Restorable")
    (here.path / "backup.yaml").write_text("nonsense", "utf-8")
    has(here("restore", backup.dir, "--key", backup.key, "--out", "at.db"), "ignoring the settings")
    again = Folder(scratch, "again")
    made = json.loads(again("init", backup.dir, "--key", backup.key, "-w", "json"))
    same((made["created"], made["encrypted"], list(again.files())), (False, True, ["backup.yaml"]))
    same(again.read("backup.yaml").split("recipients:")[1], home.read("backup.yaml").split("recipients:")[1])


@test("without backup.yaml, run is refused, and run and status suggest a command that leads to a writer")
def writer_without_settings(scratch):
    server = scratch.server()
    server.start()
    for name, flags in (("encrypted", []), ("plain", ["--plaintext"])):
        here = Folder(scratch, name)
        has(here("init", "objects", *flags), "Copy restore.key", "`moat backup drill` does")
        words = ["objects", "--key", "restore.key", "--endpoints", server.url]
        for _ in ("empty", "with a base"):
            (here.path / "backup.yaml").unlink()
            before = here.files()
            has(here("run", "objects", status=2), "  moat backup init objects --key restore.key\n")
            said = here("run", *words, "--once", status=2)
            has(said, "the writer needs this backup's backup.yaml")
            has(here("status", *words, "--max-age", "1ns", status=1), said.splitlines()[-1].strip())
            same(here.files(), before)
            here.paste(said)
            check("diverged" not in here("run", "--once", "--endpoints", server.url), "a false divergence")
        same(len(list(here.path.glob("objects/*/base"))), 1)


@test("with each kind of settings and key, each command works or names the key that it needs")
def settings_and_keys(scratch):
    here = Folder(scratch)
    backup, home = filled(scratch, "--recipient", age_key(here, "second.key"))
    endpoints = re.search(r"endpoints: (.*)", home.read("backup.yaml"))[1]
    home.edit(r"signing-key:.*", "")
    reader, full = ["--config", home.path / "edited.yaml"], ["--config", backup.config]
    own, second = ["--key", backup.key], ["--key", "second.key"]
    commands = {"run": ["--once"], "status": [], "log": [], "drill": [], "prune": ["--keep", "1d"],
                "restore": ["--prefix", "k", "--to-cluster", "--dry-run"]}
    for words, refused, cause in (([backup.dir, *own], "run", "moat backup init"),
                                  ([backup.dir, *second], " ".join(commands), "additional recipient"),
                                  (reader, "run log drill restore", "restore.key"),
                                  (reader + own, "", ""), (reader + second, "run drill", "restore.key"),
                                  (full + second, "drill", "restore.key")):
        for command, flags in commands.items():
            status = 2 if command in refused.split() else 0
            said = here(command, *words, *flags, "--endpoints", endpoints, status=status)
            check("diverged" not in said and (status == 0 or cause in said), words, said)
    said = here("status", *reader, *second, "--max-age", "1ns", status=1)
    has(said, f"moat backup run --config {reader[1]} --key {backup.key}\n")


@test("for a misspelt URL, the first advice is to check it, with the URL from restore.key or backup.yaml")
def misspelt_url(scratch):
    home, here = Folder(scratch, "home"), Folder(scratch)
    home("init", "etcd")
    typo, key = Folder(scratch, "home/etdc").path, home.read("restore.key")
    for command in ("status", "log", "drill", "prune", "run"):
        lines = here(command, typo, "--key", "-", said=key.encode("utf-16"), status=2).splitlines()
        has(lines[1], "Check the URL")
        has(lines[2], "comments in the restore key", str(home.path / "etcd"))
        has(lines[3], "EMPTY backup")
    has(home("status", typo, status=2).splitlines()[2], "backup.yaml", str(home.path / "etcd"))
    Folder(scratch, "other")("init", "etcd")
    for wrong in (typo, home.path / "absent", scratch.sub("other/etcd")):
        has(home("run", wrong, status=2), str(wrong), f"the backup is in file://{home.path}/etcd\n")
    has(here("status", "absent", "--key", "../home/restore.key", status=2), str(home.path / "etcd"))
    (home.path / "etcd/moat-backup").unlink()
    said = home("status", "--key", "restore.key", status=2)
    check("Check the URL" in said and "According to" not in said, said)


@test("a wrong key, a wrong file and a wrong URL each get their own message")
def wrong_key(scratch):
    here, other, empty = Folder(scratch), Folder(scratch, "other"), Folder(scratch, "empty")
    here("init", "objects")
    other("init", "objects")
    objects, wrong = here.path / "objects", other.path / "restore.key"
    public = re.search(r"age1\w+", here.read("restore.key"))[0]
    secret = here.read("restore.key").split()[-1]
    has(here("log", "--key", wrong, status=2), "wrong key", public)
    has(empty("log", objects, "--key", wrong, status=2), "wrong key", public)
    has(empty("init", objects, "--key", wrong, status=2), "wrong key", public)
    has(other("status", objects, status=2), "signed with other keys")
    has(here("log", status=2), "add --key restore.key")
    has(here("log", "--key", "backup.yaml", status=2), "this is backup.yaml")
    has(here("status", "--config", "restore.key", status=2), "with --key instead")
    check(secret not in here("log", "--key", secret, status=2), "the error shows the key")
    has(here("status", empty.path, status=2), "there is no backup in")
    has(here("status", status=2, MOAT_BACKUP_CONFIG="absent.yaml"), "absent.yaml")


@test("no edit of backup.yaml makes the writer upload plaintext, or what restore.key cannot decrypt")
def never_plaintext(scratch):
    server = scratch.server()
    server.start()
    here, other = Folder(scratch), Folder(scratch, "other")
    here("init", "objects", "--endpoints", server.url)
    other("init", "objects")
    foreign = re.search(r"age1\w+", other.read("restore.key"))[0]
    for pattern, replacement, cause in (("recipients:", "recipents:", "did you mean recipients?"),
                                        (r"recipients:\n.*", "", "recipients is not set"),
                                        (r"recipients:\n.*", "plaintext: true", "is encrypted"),
                                        (r"\bage1\w+", foreign, "lacks the public key"),
                                        (r"signing-key:.*", "", "no signing-key")):
        has(here("run", "--once", here.edit(pattern, replacement), status=2), cause)
    same(os.listdir(here.path / "objects"), ["moat-backup"])


@test("a backup in plaintext needs the flag, is still signed, and is restored without a key")
def plaintext(scratch):
    backup, home = filled(scratch, "--plaintext")
    has(home("log", "--values"), "a value to find")
    here = Folder(scratch)
    has(here("init", backup.dir, "--key", backup.key, status=2), "add --plaintext")
    os.remove(backup.path("moat-backup"))
    has(here("log", backup.dir, "--key", backup.key, "--values"), "a value to find")
    here.paste(home("status", status=2).replace("restore.key", backup.key))
    has(home("status"), "Restorable")


@test("a restore does not need the marker, and the suggested command writes it again")
def lost_marker(scratch):
    backup, home = filled(scratch)
    here = Folder(scratch)
    marker = Path(backup.path("moat-backup"))
    marker.write_bytes(marker.read_bytes()[:-5])
    has(home("status", status=1), "delete moat-backup")
    has(here("init", backup.dir, "--key", backup.key, status=1), "delete that object")
    has(here("restore", backup.dir, "--key", backup.key, "--out", "1.db"), "is damaged; continuing")
    marker.unlink()
    has(home("restore", "--key", backup.key, "--out", "2.db"), "is missing; continuing")
    has(here("init", backup.dir, status=2), "already holds a backup")
    home.paste(home("status", status=2))
    has(home("status"), "Restorable")


@test("without the marker, a damaged or missing part does not make the backup count as plaintext")
def lost_marker_and_part(scratch):
    backup, _ = filled(scratch)
    part = Path(backup.path(backup.objects("base")[0]))
    wait_for(lambda: backup.once("--base-every", "1ms") and len(backup.manifests()) > 1, 60, "a second base")
    os.remove(backup.path("moat-backup"))
    here = Folder(scratch)
    for number, damage in enumerate((lambda: part.write_bytes(bytes(part.stat().st_size)), part.unlink)):
        damage()
        has(here("init", backup.dir, "--key", backup.key, "--plaintext", status=2), "is encrypted")
        here("restore", backup.dir, "--key", backup.key, "--out", f"{number}.db")


@test("a key from age-keygen works as the restore key and as an additional recipient")
def age_keys(scratch):
    here = Folder(scratch)
    age_key(here, "main.key")
    second = age_key(here, "second.key")
    backup, home = filled(scratch, "--key", here.path.joinpath("main.key").as_posix(), "--recipient", second)
    check("restore.key" not in home.files(), "a second restore key was written")
    has(here("log", backup.dir, "--key", "main.key", "--values"), "a value to find")
    again = Folder(scratch, "again")
    has(again("init", backup.dir, "--key", here.path / "main.key"), f"also encrypted for {second}")
    readers = home.edit(r"signing-key:.*", "")
    has(home("log", readers, "--key", here.path / "second.key", "--values"), "a value to find")
    has(here("log", backup.dir, "--key", "second.key", status=2), "additional recipient", "--config")
    has(home("drill", "--key", here.path / "second.key", status=2), "own restore key")


@test("init stores etcdctl's TLS flags and variables, and --key may be given for both keys")
def tls(scratch):
    files = Certificates(scratch)
    server = scratch.server(*files.pair(), "--client-cert-auth", "--trusted-ca-file", files.file("ca.pem"))
    server.start()
    here = Folder(scratch)
    said = here("init", "objects", "--cert", "../client.pem", "--key", "../client.key",
                ETCDCTL_ENDPOINTS=server.url, ETCDCTL_CACERT="../ca.pem")
    check("warning" not in said, said)
    Folder(scratch, "work/elsewhere")("run", "--once", MOAT_BACKUP_CONFIG="../backup.yaml", ETCDCTL_CERT="")
    bare = Folder(scratch, "bare")
    words = ["drill", here.path / "objects", "--endpoints", server.url, "--key", here.path / "restore.key"]
    bare(*words, *files.own())
    has(bare(*words, "--cert", files.file("client.pem"), status=2), "add --cert-key")
    nowhere = f"https://127.0.0.1:{free_port()}"
    has(here("drill", "--key", "restore.key", "--command-timeout", "200ms", status=2,
             ETCDCTL_ENDPOINTS=nowhere), "from ETCDCTL_ENDPOINTS", "cannot reach the cluster")


@test("an error in the connection flags begins with moat:, like the other errors")
def connection_errors(scratch):
    here = Folder(scratch)
    url = f"http://127.0.0.1:{free_port()}"
    here("init", "objects", "--endpoints", url, "--command-timeout", "100ms")
    for flags, cause in ((["--seeds", url, "--endpoints", url], "--seeds and --endpoints"),
                         (["--seeds", "ftp://"], "ftp://"), (["--cacert", ""], "--cacert"),
                         (["--ssh-id", "absent"], "--ssh-url"), (["--user", "ann"], "password")):
        said = here("run", "--once", *flags, status=2)
        check(said.startswith("moat: ") and cause in said, flags, said)


def with_users(url):
    """Enable authentication. The user ro may read all keys, and the user guest may do nothing."""
    for line in ("user add root:s3cret", "user add guest:guest", "role add root", "user grant-role root root",
                 "user add ro:pw", "role add ro", "role grant-permission ro read --prefix ",
                 "user grant-role ro ro", "auth enable"):
        same(run([MOAT, "ctl", "--endpoints", url, *line.split(" ")])[0], 0, line)


@test("a password is stored only in a file of its own, and init warns about missing permissions")
def password(scratch):
    server = scratch.server("--bcrypt-cost", "4")
    server.start()
    with_users(server.url)
    said = Folder(scratch, "ro")("init", "objects", "--endpoints", server.url, "--user", "ro:pw")
    has(said, "may not take snapshots", "moat:snapshot")
    check("may not read" not in said, said)
    here = Folder(scratch)
    said = here("init", "objects", "--endpoints", server.url, ETCDCTL_USER="root:s3cret")
    check("backup.password" in said and "warning" not in said, said)
    check("s3cret" not in here.read("backup.yaml"), "backup.yaml has the password")
    same(stat.S_IMODE((here.path / "backup.password").stat().st_mode), 0o600)
    here("run", "--once")
    (here.path / "backup.password").write_bytes("s3cret\r\n".encode("utf-16"))
    here("run", "--once")
    has(here("drill", "--key", "restore.key", "--user", "root:wrong", status=2), "cannot log in")
    has(Folder(scratch, "guest")("init", "objects", "--endpoints", server.url, "--user", "guest:guest"),
        "may not read all keys")
    piped = Folder(scratch, "piped")
    piped("init", "objects", "--endpoints", server.url, "--user", "root", "--password-file", "/dev/stdin",
          said=b"s3cret\n")
    piped("run", "--once")
    has(Folder(scratch, "token")("init", "objects", "--auth-jwt-token", "x"), "a token is not stored")


@test("init warns, and run exits, if the user of a stock etcd 3.4 may not take snapshots")
def snapshot_on_etcd(scratch):
    server = etcd.Etcd(scratch, "3.4", "etcd", f"http://127.0.0.1:{free_port()}")
    server.flags = ["--heartbeat-interval", "10", "--election-timeout", "100", "--bcrypt-cost", "4"]
    server.start()
    with_users(server.url)
    here = Folder(scratch)
    has(here("init", "objects", "--endpoints", server.url, "--user", "ro:pw"), "may not take snapshots")
    has(here("run", "--once", status=2), "the role root")


def unit_command(name):
    text = (CHECKOUT / "debian/system" / name).read_text("utf-8")
    return re.search(r"(?m)^ExecStart=/usr/bin/(.*)", text)[1]


@test("after init as root, the services' accounts can write and drill, but cannot read restore.key")
def service_account(scratch):
    lab = Lab(scratch, "moat-backup", "moat-backup-drill")
    lab.sh("mount -t tmpfs -o mode=755 none /var/backups")
    lab.start("moat server --data-dir data")
    lab.sh("moat ctl --command-timeout 60s put k v")
    has(lab.sh("moat backup init /var/backups/moat/etcd --config /etc/moat/backup.yaml"),
        "systemctl enable --now moat-backup")
    same(lab.sh("cd /etc/moat && stat -c '%U:%G %a' backup.yaml restore.key").split("\n"),
         ["root:moat-backup 640", "root:root 600", ""])
    lab.sh(unit_command("moat-backup.service") + " --once", "moat-backup")
    lab.sh("moat backup drill --key /etc/moat/restore.key")
    lab.sh("setpriv --reuid moat-backup-drill --regid moat-backup --clear-groups "
           + unit_command("moat-backup-drill.service") + " </etc/moat/restore.key")
    lab.sh("cd /run && mkdir -m 755 home home/.ssh empty && ln -s empty link")
    for path, real in (("/run/home", "/run/home"), ("/run/link", "/run/empty")):
        _, out, err = lab.run(f"cd /etc/moat && rm backup.yaml && moat backup init {path} --key restore.key")
        has(out + err, f"ReadWritePaths={path}", f"chown -R moat-backup: {real} && chmod -R g=u,o= {real}\n")
        same(lab.sh(f"stat -c %U {real}"), "root\n")


@test("init as root warns about a file that the services cannot read or the writer can change")
def service_files(scratch):
    lab = Lab(scratch, "moat-backup", "moat-backup-drill")
    lab.start("moat server --data-dir data")
    lab.sh("mkdir -p /etc/moat && echo secret >/etc/moat/pw && moat ctl --command-timeout 60s get k")
    init = ("rm -rf /run/objects /etc/moat/backup.yaml /etc/moat/restore.key && moat backup init "
            "/run/objects --config /etc/moat/backup.yaml --user ann --password-file /etc/moat/pw 2>&1")
    for owner, mode in (("root:root", 600), ("moat-backup:", 640), ("root:moat-backup", 660)):
        said = lab.sh(f"chown {owner} /etc/moat/pw && chmod {mode} /etc/moat/pw && {init}")
        has(said, "/etc/moat/pw (password-file) must be readable")
    said = lab.sh(re.search(r"chown root:.*", said)[0] + " && " + init)
    check("warning" not in said and "--owner" not in said, said)
    lab.sh("mkdir -p .config/moat && touch .config/moat/client.yaml", "moat-backup")
    has(lab.sh(init), "--owner moat-backup-drill")
    # The writer can point a link in its own directory at restore.key, so no chown may be suggested.
    lab.sh("install -d -o moat-backup /run/own && ln -s /etc/moat/pw /run/own/pw")
    for old, new, advice in (("/etc/moat/pw", "/run/own/pw", "Copy the file to /etc/moat"),
                             ("/run/objects", "/run/own/objects", "below /var/backups/moat instead")):
        said = lab.sh(init.replace(old, new))
        has(said, f"a directory above {new} ", advice)
        check("chown" not in said, said)


@test("init as root names what systemd would misread in backup.env, and shows no secret")
def service_credentials(scratch):
    lab = Lab(scratch, "moat-backup")
    lab.sh("mkdir -p /etc/moat")
    line = "AWS_SECRET_ACCESS_KEY=s3cret#1"
    for text, encoding, cause in ((f"# a # b\r\n{line} \r\n", "utf-8", ""), (line, "utf-16", "UTF-16"),
                                  (line, "utf-8-sig", "byte-order mark"), (f"{line} # a", "utf-8", "comment"),
                                  (f"A=1\nexport {line}", "utf-8", "line 2 of /etc/moat/backup.env")):
        Path("/etc/moat/backup.env").write_text(text, encoding)
        said = lab.sh("rm -rf /run/objects /etc/moat/backup.yaml /etc/moat/restore.key && "
                      "moat backup init /run/objects --config /etc/moat/backup.yaml 2>&1")
        check(cause in said and ("misread" in said) == bool(cause) and "s3cret" not in said, text, said)


@test("another user's ./backup.yaml runs no command unless --config names the file")
def foreign_settings(scratch):
    lab = Lab(scratch, "ann")
    lab.sh("moat backup init objects", "ann")
    has(lab.run("cd /home/ann && moat backup status")[2], "warning: using ./backup.yaml")
    lab.sh("sed -i 's|^target:.*|target: s3://acme|' backup.yaml", "ann")
    lab.sh("cat >>backup.yaml", "ann", "s3-endpoint: http://127.0.0.1\ns3-credential-command: touch ran\n")
    for words in ("status", "forget s3://acme"):
        status, _, err = lab.run(f"cd /home/ann && moat backup {words}")
        same(status, 2, err)
        has(err, "belongs to another user and sets s3-credential-command", "--config backup.yaml")
    lab.sh("test ! -e /home/ann/ran")
    lab.sh("cd /home/ann && ! moat backup status --config backup.yaml && rm ran")
    lab.sh("! moat backup status && rm ran", "ann")


@test("init remembers $MOAT_CLIENT_DIR, so that the writer finds the cluster without the variable")
def client_directory(scratch):
    lab = Lab(scratch, "ann")
    lab.start("moat init --members 1", "ann", MOAT_CLIENT_DIR="/home/ann/client")
    put = "test -e client/client.yaml && MOAT_CLIENT_DIR=$HOME/client moat ctl put k v"
    wait_for(lambda: lab.run(put, "ann")[0] == 0, 60, "the cluster")
    lab.sh("moat backup init objects", "ann", MOAT_CLIENT_DIR="/home/ann/client")
    has(lab.sh("cat backup.yaml", "ann"), "client-dir: /home/ann/client\n")
    lab.sh("moat backup run --once", "ann")
