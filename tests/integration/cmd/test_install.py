"""What "make install" puts, and what the Debian package adds: its links and the server's settings."""

import os
import re
from pathlib import Path

from certificates import Certificates
from harness import MOAT, LeftOut, check, free_port, has, locking_or_leave_out, optional, run, same, test

HERE = os.path.dirname(os.path.abspath(__file__))
CHECKOUT = os.path.normpath(os.path.join(HERE, "../../.."))
COMMAND_PAGES = [
    "access", "audit", "backup", "cfssl", "ctl", "ctl-v2", "doctor", "etcd-ca", "etcdutl", "gateway",
    "grpc-proxy", "import", "init", "invite", "join", "leave", "pki", "probe", "proxy", "recover", "relay",
    "share", "status", "tunnel", "verify",
]
MAN_PAGES = {
    *(f"share/man/man1/moat-{command}.1" for command in COMMAND_PAGES),
    "share/man/man1/moat.1",
    "share/man/man5/moat-access.yaml.5",
    "share/man/man5/moat-backup.yaml.5",
    "share/man/man8/moat-hub.8",
    "share/man/man8/moat-server.8",
}
MAN_LINKS = {f"share/man/man1/moat-{command}.1" for command in ("bootstrap", "cfssljson", "help", "version")}
DOCUMENTS = {
    *("README.md", "SECURITY.md", "CHANGELOG.md", "CONTRIBUTING.md"),
    *(str(path.relative_to(CHECKOUT)) for path in Path(CHECKOUT, "docs").rglob("[!.]*") if path.is_file()),
}
PROGRAM_FILES = {
    "bin/moat",
    "share/bash-completion/completions/moat",
    "share/fish/vendor_completions.d/moat.fish",
    "share/zsh/site-functions/_moat",
}
INSTALLED = PROGRAM_FILES | MAN_PAGES | MAN_LINKS | {"share/doc/moat/" + name for name in DOCUMENTS}
PACKAGES = {
    "moat-etcd": ["etcd", "etcdctl", "etcdutl", "etcd-ca"],
    "moat-cfssl": ["cfssl", "cfssljson", "cfssl-bundle", "cfssl-certinfo", "cfssl-newkey"],
}


def files_below(place):
    return {
        os.path.relpath(os.path.join(folder, name), place)
        for folder, _, names in os.walk(place)
        for name in names
    }


def folders_below(place):
    return {os.path.relpath(os.path.join(at, name), place) for at, names, _ in os.walk(place) for name in names}


def install(*flags, **places):
    """What "make install" and "make uninstall" run once all is built."""
    environment = {"PATH": os.environ["PATH"], **places}
    return run([os.path.join(CHECKOUT, "tools/install"), *flags], env=environment, cwd="/")


def same_after(places, place):
    os.makedirs(os.path.join(place, "bin"))
    with open(os.path.join(place, "bin/other"), "w", encoding="utf-8") as f:
        f.write("somebody else's")
    for _ in range(2):  # a second time is an upgrade
        status, _, said = install(**places)
        same(status, 0, said)
    same(files_below(place), INSTALLED | {"bin/other"})
    for name in PROGRAM_FILES | MAN_PAGES | MAN_LINKS:
        check(os.path.getsize(os.path.join(place, name)) > 1000, name, "is next to empty")
    status, _, said = install("--remove", **places)
    same(status, 0, said)
    same(files_below(place), {"bin/other"})
    return folders_below(place)


@test("make install and make uninstall: the same files, in any place, and no directory is left that was moat's",
      tier="ci")
def install_and_uninstall(scratch):
    prefix = scratch.sub("a prefix")
    same(same_after({"PREFIX": prefix}, prefix), {"bin"})
    stage = scratch.sub("stage")
    same(same_after({"PREFIX": "/opt/moat", "DESTDIR": stage}, stage + "/opt/moat"), {"bin"})
    # Everybody's, and there before.
    common = {"bin", "share", "share/man"}
    same(same_after({"PREFIX": "~/.local", "HOME": stage}, stage + "/.local"), common)
    same(same_after({"PREFIX": "/usr/local", "DESTDIR": stage}, stage + "/usr/local"), common)
    place = scratch.sub("empty")
    os.makedirs(place)
    for flags in (), ("--remove",):
        same(install(*flags, PREFIX=place)[0], 0)
    same(os.listdir(place), [])


@test("the completion that is installed for bash has moat's commands, and etcdctl's behind ctl", tier="ci")
def completion(scratch):
    place = scratch.sub("place")
    same(install(PREFIX=place)[0], 0)
    script = """
        . "$1" && asked=$(complete -p moat) && asked=${asked#*-F } || exit
        COMP_WORDS=(moat ""); COMP_CWORD=1; ${asked% *}; echo "${COMPREPLY[@]}"
        COMP_WORDS=(moat ctl lease g); COMP_CWORD=3; ${asked% *}; echo "${COMPREPLY[@]}" """
    script_path = place + "/share/bash-completion/completions/moat"
    status, out, said = run(["bash", "-c", script, "bash", script_path])
    commands = re.findall("(?m)^  ([a-z-]+)  ", run([MOAT, "help"])[1].decode())
    same((status, out.decode()), (0, " ".join([*sorted(commands), "--help"]) + "\ngrant\n"), said)


def pages_named(text):
    """The installed paths of the pages of moat that a text cites as NAME(SECTION)."""
    found = re.findall(r"(moat[a-z0-9.-]*)\((\d)\)", text)
    return {f"share/man/man{section}/{name}.{section}" for name, section in found}


@test("moat help leads to moat(1), which names every installed man page; every command has a page")
def help_and_manuals(_scratch):
    said = run([MOAT, "help"])[1].decode()
    overview = Path(CHECKOUT, "man/moat.1.md").read_text("utf-8")
    same(said.splitlines()[0], re.search("# NAME\n\n(.*)", overview)[1])
    check("share/man/man1/moat.1" in pages_named(said), said)
    same(pages_named(said) - MAN_PAGES, set())
    same(pages_named(overview), MAN_PAGES)
    commands = {"moat-" + command for command in re.findall("(?m)^  ([a-z-]+)  ", said)}
    others = {"moat", "moat-ctl-v2", "moat-access.yaml", "moat-backup.yaml"}
    same({Path(page).stem for page in MAN_PAGES | MAN_LINKS}, commands | others)


def command_groups(text, heading, command):
    """The sorted commands below each heading, in the order of the headings."""
    _, *parts = re.split(heading, text, flags=re.M)
    names = (sorted(re.findall(command, body, re.M)) for body in parts[1::2])
    return [group for group in zip(parts[::2], names) if group[1]]


@test("moat help and moat(1) group the commands alike: everyday commands first, compatibility commands last")
def help_groups(_scratch):
    groups = command_groups(run([MOAT, "help"])[1].decode(), r"^(\S.*):$", "^  ([a-z][a-z-]*)  ")
    same(groups[0], ("Everyday commands", ["ctl", "doctor", "help", "server", "status", "version"]))
    same(groups[-1][1], ["cfssl", "cfssljson", "etcd-ca", "etcdutl", "gateway", "grpc-proxy", "proxy"])
    overview = Path(CHECKOUT, "man/moat.1.md").read_text("utf-8").partition("# ENVIRONMENT")[0]
    same(command_groups(overview, "^### (.*)$", "(?:^- |(?<=^- `cfssl)`, )`([a-z-]+)"), groups)


@test("the installed documents are complete, their links work, and they include what the man pages cite")
def documents(scratch):
    same(install(PREFIX=scratch.sub("place"))[0], 0)
    root = Path(scratch.sub("place"), "share/doc/moat")
    link = re.compile(r"\[([^][]*)\]\(([^)#\s]*)[^)\s]*\)")
    broken = []
    for name in sorted(DOCUMENTS):
        if name.endswith(".png"):
            same((root / name).read_bytes() == Path(CHECKOUT, name).read_bytes(), True, name)
            continue
        source, text = (Path(top, name).read_text("utf-8") for top in (CHECKOUT, root))
        same(link.sub(r"\1", text), link.sub(r"\1", source), name)
        if name.endswith(".md"):
            targets = [target for _, target in link.findall(text) if ":" not in target]
            folder = (root / name).parent
            broken += [(name, target) for target in targets if not (folder / target).exists()]
            kept = [target for _, target in link.findall(source) if (folder / target).exists()]
            same([target for target in kept if target not in targets], [], name)
    for page in Path(CHECKOUT, "man").glob("moat*.md"):
        text = page.read_text("utf-8")
        cited = re.findall(r"\bdocs/[\w./-]*[\w/]|\b[A-Z]+\.md", text)
        broken += [(page.name, name) for name in cited if not (root / name).exists()]
        broken += [(page.name, name) for name in pages_named(text) - MAN_PAGES]
    same(broken, [])


@test("make uninstall where nothing was installed says so")
def uninstall_elsewhere(scratch):
    status, _, said = install("--remove", PREFIX=scratch.sub("empty"))
    same(status, 1)
    has(said.decode(), "uninstall: there is no moat in " + scratch.sub("empty"), "PREFIX=")


@test("what was installed serves when the checkout is gone", tier="ci")
def without_checkout(scratch):
    if os.environ.get("MOAT_TEST_MOUNTS") != "1":
        raise LeftOut("needs a mount namespace to hide a directory; run: sudo make test")
    place = scratch.sub("place")
    same(install(PREFIX=place)[0], 0)
    url = f"http://127.0.0.1:{free_port()}"
    script = """
        mount -t tmpfs none "$1" && cd / || exit
        "$2/bin/moat" server --data-dir "$2/data" --listen-client-urls "$3" \\
            --advertise-client-urls "$3" --listen-peer-urls "$4" >/dev/null 2>&1 &
        for _ in $(seq 100); do
            "$2/bin/moat" ctl --endpoints "$3" put here there && break
            sleep 0.1
        done
        "$2/bin/moat" ctl --endpoints "$3" get --print-value-only here
        kill $! && wait $!"""
    peer_url = f"http://127.0.0.1:{free_port()}"
    command = ["unshare", "-m", "sh", "-c", script, "sh", CHECKOUT, place, url, peer_url]
    status, out, said = run(command)
    same((status, out), (0, b"OK\nthere\n"), said.decode())


@test("make install gives moat more names, but takes none away from another program", tier="ci")
def more_names(scratch):
    place = scratch.sub("place")
    same(install(PREFIX=place, NAMES="cfssl cfssljson")[0], 0)
    same(run([place + "/bin/cfssl", "version"])[0], 0)
    same(install("--remove", PREFIX=place)[0], 0)
    same(os.listdir(place), [])
    os.mkdir(place + "/bin")
    with open(place + "/bin/cfssl", "w", encoding="utf-8") as f:
        f.write("somebody else's")
    status, _, said = install(PREFIX=place, NAMES="cfssljson cfssl")
    same(status, 1)
    has(said.decode(), "bin/cfssl is another program and was not replaced.")
    same(files_below(place), {"bin/cfssl"})
    same(install("--remove", PREFIX=place)[0], 1)


@test("make install accepts every name that moat --help offers")
def offered_names(scratch):
    place = scratch.sub("place")
    offer = re.search(r"under the names\s(.*?)\.", run([MOAT, "--help"])[1].decode(), re.S)
    offered = re.split(r",\s| and ", offer[1])
    check("ssh" in offered, offered)
    same(install(PREFIX=place, NAMES=" ".join(offered))[0], 0)
    same(sorted(os.listdir(place + "/bin")), sorted(["moat", *offered]))
    same(install("--remove", PREFIX=place)[0], 0)
    same(os.listdir(place), [])


@test("each name in moat-etcd and moat-cfssl has a program, a manual and completion")
def names(_scratch):
    for package, wanted in PACKAGES.items():
        same_names(package, wanted)


def same_names(package, wanted):
    with open(os.path.join(CHECKOUT, f"debian/{package}.links"), encoding="utf-8") as f:
        links = [[path.removesuffix(".gz") for path in line.split()] for line in f]
    for target, _ in links:
        check(target.removeprefix("usr/") in INSTALLED, target, "is not installed")
    folders = ("bin", "share/bash-completion/completions", "share/fish/vendor_completions.d", "share/man")
    for folder in folders:
        found = [os.path.basename(link) for _, link in links if link.startswith("usr/" + folder)]
        same([name.split(".")[0] for name in found], wanted, folder)


@test("make install SERVICES=yes adds the units and the samples, and replaces no configuration", tier="ci")
def with_services(scratch):
    stage = Path(scratch.sub("stage"))
    places = {"PREFIX": "/usr/local", "DESTDIR": str(stage)}
    debian = Path(CHECKOUT, "debian")
    (stage / "etc/moat").mkdir(parents=True)
    (stage / "etc/moat/hub.conf").write_text("Port 22\n", "ascii")
    same(install(**places, SERVICES="yes")[0], 0)
    samples = {"moat.yaml", *files_below(debian / "etc")}
    same(files_below(stage / "etc/moat"), samples)
    same((stage / "etc/moat/hub.conf").read_text("ascii"), "Port 22\n")
    units = stage / "usr/local/lib/systemd/system"
    drop_ins = {f"moat-{unit}@root.service.d/{name}" for unit in ("renew", "listen")
                for name in files_below(debian / "root")}
    same(files_below(units), {"moat.service", *files_below(debian / "system"), *drop_ins})
    has((units / "moat-hub.service").read_text("utf-8"), "ExecStart=/usr/local/bin/moat hub")
    accounts = re.findall(r"(?m)^u (\S+)", (stage / "usr/local/lib/sysusers.d/moat.conf").read_text("ascii"))
    same(accounts, re.findall(r"account (moat\S*) /", (debian / "functions.sh").read_text("utf-8")))
    homes = (stage / "usr/local/lib/tmpfiles.d/moat.conf").read_text("ascii")
    has(homes, "d /var/lib/moat-backup 0700 moat-backup ", "d /var/lib/moat-backup-drill 0700 ")
    same(install("--remove", **places)[0], 0)
    same(files_below(stage), {"etc/moat/" + name for name in samples})
    status, _, said = install(PREFIX=scratch.sub("elsewhere"), SERVICES="yes")
    same((status, os.path.exists(scratch.sub("elsewhere"))), (1, False))
    has(said.decode(), "SERVICES=yes needs PREFIX=/usr/local")


@test("moat.yaml: reachable from this machine only, and each setting it shows is taken")
def settings(scratch):
    with open(os.path.join(CHECKOUT, "debian/moat.yaml"), encoding="utf-8") as f:
        text = f.read()
    active = re.sub("(?m)^#.*\n", "", text)
    hosts = set(re.findall(r"https?://([^:,\s]*)", active))
    same(hosts, {"localhost"})

    everything = re.sub("(?m)^#([a-z-]+: )(?!https)", r"\1", text)
    # A key that is shown twice has its default first.
    keys = re.findall("(?m)^([a-z-]+): ", everything)
    for key in {key for key in keys if keys.count(key) > 1}:
        everything = re.sub(f"(?m)^{key}: .*\n", "", everything, count=1)
    if not optional(locking_or_leave_out):
        everything = re.sub("(?m)^memory-mlock: .*\n", "", everything)
    for number, content in enumerate((active, everything)):
        server = scratch.server(log=f"log{number}")
        here = {"2379": server.port, "2380": free_port(), "2381": free_port()}
        content = re.sub(r"localhost:(\d+)", lambda found, here=here: f"localhost:{here[found[1]]}", content)
        for place in ("/var/lib/moat", "/var/log/moat", "/run/moat"):
            os.makedirs(scratch.sub(f"{number}{place}"))
            content = content.replace(place, scratch.sub(f"{number}{place}"))
        path = scratch.sub(f"{number}.yaml")
        with open(path, "w", encoding="utf-8") as f:
            f.write(content)
        server.flags = ["--config-file", path]
        server.start(ready=False)
        with server.client() as client:
            client.put(b"k", b"v")
        server.stop()


@test("moat.yaml: the settings that it shows for TLS let in who has a certificate", tier="ci")
def secure_settings(scratch):
    made = Certificates(scratch)
    with open(os.path.join(CHECKOUT, "debian/moat.yaml"), encoding="utf-8") as f:
        shown = re.search("(?ms)^#listen-client-urls: https.*?^#  client-cert-auth: true", f.read())[0]
    shown = re.sub("(?m)^#", "", shown).replace("0.0.0.0", "127.0.0.1")
    for name, here in (("server-key.pem", "server.key"), ("server.pem", "server.pem"), ("ca.pem", "ca.pem")):
        shown = shown.replace("/etc/moat/" + name, made.file(here))
    server = scratch.server("--config-file", scratch.sub("moat.yaml"))
    url = f"https://127.0.0.1:{server.port}"
    with open(scratch.sub("moat.yaml"), "w", encoding="utf-8") as f:
        f.write(shown.replace("https://127.0.0.1:2379", url))
        f.write(f"\nadvertise-client-urls: {url}\ndata-dir: {scratch.sub('data')}\n")
        f.write(f"listen-peer-urls: {server.peer_url}\n")
    server.start()
    for words, wanted in ((made.own(), 0), (["--cacert", made.file("ca.pem")], 1)):
        status, _, said = run([MOAT, "ctl", "--command-timeout=2s", "--endpoints", url, *words, "put", "k", "v"])
        same(status, wanted, said)
