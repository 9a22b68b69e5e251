"""What a process gets from root when it runs as another account. tests/deb/privileges.sh tests the units."""

import shlex

from harness import WAIT_S, check, has, same, test, wait_for
from hosts import Site
from invited import form, tokens_of

DIRECTORY = "/home/root/.config/moat"
RENEW = "setpriv --bounding-set -all,+setuid,+setgid moat join --renew --unprivileged"  # as in the unit
REPORT = "/var/lib/probe/report"
STALE = "https://10.0.0.77:2379"
# ssh_config's "Match exec" runs this script as a child of the process that connects.
INHERITED = """id -un; id -G | wc -w; pwd; env; ls -l /proc/$$/fd
echo hello >/dev/tty && echo has-terminal
"""
FORBIDDEN = f"""for file in /etc/shadow {DIRECTORY}/key.pem /home/root/.ssh/id_ed25519 ~/.ssh/id_ed25519; do
    cat $file >/dev/null && echo can-read $file
done
cd $MOAT_CLIENT_DIR
grep -q planted client.yaml || printf '%s: /planted\\n' ssh-url ssh-id tunnel ca-dir >>client.yaml
echo planted | tee listen hub-key config && echo has-planted
"""


def client(scratch, init="--ssh", join=""):
    site = Site(scratch, "one", "app", separate=True)
    form(site, "one", options=init)
    site.sh("app", "useradd -rU moat-client && install -d -m 777 /var/lib/probe && "
                   "echo secret >/etc/shadow && chmod 600 /etc/shadow && "
                   "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519")
    key = site.sh("app", "cat ~/.ssh/id_ed25519.pub")
    site.sh("one", f"echo {shlex.quote(key)} >>/etc/ssh/root_keys")
    site.sh("app", "ssh-keyscan -t ed25519 one 10.0.0.1 >~/.ssh/known_hosts")
    site.sh("app", f"moat join {tokens_of(site.start('one', 'moat invite --user app --root'), 1)[0]} {join}")
    return site


def probe(site, command, script):
    """Run root's command with a terminal, a variable and a descriptor. Return what the script has seen."""
    site.sh("app", f"echo {shlex.quote(script)} >/etc/probe && chmod 644 /etc/probe && "
                   f"echo 'Match exec \"sh /etc/probe >>{REPORT} 2>&1\"' >/etc/ssh/ssh_config.d/probe.conf")
    line = f"ROOT_SECRET=1 setpriv --groups 4,5 {command} 7</etc/shadow"
    output = site.sh("app", f"script -qec {shlex.quote(line)} /dev/null")
    return output, site.sh("app", f"cat {REPORT}")


def inherits_nothing(report, account):
    same(report.splitlines()[:2], [account, "1"], report)
    for leak in ("ROOT_SECRET", "has-terminal", "/dev/pts", "-> /etc/shadow", "\n/home/root\n"):
        check(leak not in report, leak, report)


def add_stale_endpoint(site):
    site.sh("app", f"sed -i '/^  - /a\\  - \"{STALE}\"' {DIRECTORY}/client.yaml")


@test("root's renewal runs as moat-client, and stores the endpoints, but no other setting or file")
def worker(scratch):
    site = client(scratch)
    before = site.sh("app", f"cd {DIRECTORY} && ls -ln --time-style=+ && sha256sum *")
    add_stale_endpoint(site)
    output, report = probe(site, f"env RUNTIME_DIRECTORY=/var/lib/probe {RENEW}", INHERITED + FORBIDDEN)
    has(output, f"{DIRECTORY}: updated the endpoints")
    check("/proc/self" not in output, output)
    inherits_nothing(report, "moat-client")
    has(report, "has-planted")
    check("can-read" not in report, report)
    same(site.sh("app", f"cd {DIRECTORY} && ls -ln --time-style=+ && sha256sum *"), before)
    site.sh("app", "! ls -d /var/lib/probe/moat-client-*")
    has(site.run("app", f"{RENEW} --dir /missing")[2], "no client directory", " /missing/client.yaml")


@test("root's renewal confirms a rotation of the CAs only after it has stored the new certificate", tier="ci")
def rotation(scratch):
    site = client(scratch)
    old = site.sh("app", f"cat {DIRECTORY}/cert.pem")
    site.sh("one", "moat pki rotate-ca --recovery-key /etc/moat/recovery.key --yes")

    def pending():
        site.run("one", RENEW)
        return '"app"' in site.sh("one", "moat pki rotate-ca --status -w json | jq .unconfirmed")

    wait_for(pending, WAIT_S, "the rotation")
    read_only = f"unshare -m sh -c 'mount --bind -o ro {DIRECTORY} {DIRECTORY} && {RENEW}'"
    wait_for(lambda: "could not be stored" in site.run("app", read_only)[2], WAIT_S, "a new certificate")
    check(pending())
    wait_for(lambda: site.run("app", RENEW)[0] == 0 and not pending(), WAIT_S, "the confirmation")
    check(site.sh("app", f"cat {DIRECTORY}/cert.pem") != old)


@test("root's renewal gets the SSH key that --ssh-url needs, and no key for another host", tier="ci")
def own_ssh_key(scratch):
    site = client(scratch, init="", join="--ssh-url root@one")
    site.only_port_22()
    site.sh("app", RENEW)
    site.sh("app", f"sed -i 's/root@one/%h/' {DIRECTORY}/client.yaml && cd ~/.ssh && "
                   "mv id_ed25519 cluster && ssh-keygen -q -t ed25519 -N '' -f other && "
                   "printf 'Host %s\\nIdentityFile /home/root/.ssh/%s\\n' "
                   "10.0.0.1 cluster other other >config")
    site.sh("app", RENEW)
    script = "ls ~/.ssh; sed -i 's/10.0.0.1/other/' $MOAT_CLIENT_DIR/client.yaml"
    output, report = probe(site, f"sh -c '! {RENEW}'", script)
    has(output, "needs another of root's SSH keys")
    check("cluster" in report and "other" not in report, report)
    site.sh("app", f"! grep other {DIRECTORY}/client.yaml")


@test("root's renewal reads through no other account's link, and writes through no link", tier="ci")
def links(scratch):
    site = client(scratch)
    site.sh("app", f"cd {DIRECTORY} && ln -s /etc/shadow hub-key && chown -h postgres hub-key && "
                   "mv key.pem ../key.pem && ln -s ../key.pem key.pem && "
                   "mv servers.pem ../servers.pem && ln -s ../servers.pem servers.pem")
    before = site.sh("app", f"cat {DIRECTORY}/../servers.pem")
    script = "cd $MOAT_CLIENT_DIR; cat hub-key; echo >>servers.pem"
    check("secret" not in probe(site, RENEW, script)[1])
    same(site.sh("app", f"cat {DIRECTORY}/../servers.pem"), before)
    site.sh("app", f"test ! -L {DIRECTORY}/servers.pem && chown postgres {DIRECTORY}/..")
    has(site.run("app", RENEW)[2], f"cannot use {DIRECTORY} as root's client directory")


@test("a running worker gets root's changed SSH files and host list, in the runtime directory", tier="ci")
def changed_ssh_files(scratch):
    site = client(scratch, init="", join="--ssh-url root@one")
    site.sh("app", "install -d -m 711 /var/lib/runtime && echo first >~/hosts")
    site.start("app", f"env RUNTIME_DIRECTORY=/var/lib/runtime {RENEW} --follow")

    def is_copied(text, path):
        return site.run("app", f"grep -q {text} /var/lib/runtime/*/*/home/root/{path}")[0] == 0

    wait_for(lambda: is_copied("root", ".ssh/config"), WAIT_S, "the first copy")
    site.sh("app", "echo '# corrected' >>~/.ssh/config")
    wait_for(lambda: is_copied("corrected", ".ssh/config"), WAIT_S, "the new configuration")
    site.sh("app", f"cd {DIRECTORY} && sed -i '/^ssh-hostkey/d; s/root@one/root@%h/' client.yaml && "
                   "echo 'ssh-hostkey: /home/root/hosts' >>client.yaml")
    wait_for(lambda: is_copied("first", "hosts"), WAIT_S, "the host list")
    check(is_copied("/proc/self/cwd/home/root/hosts", ".config/moat/client.yaml"))


@test("a worker does not get root's session keyring", tier="ci")
def keyring(scratch):
    site = client(scratch)
    # keyctl(2): operation 1 joins a keyring, 6 describes one, and -3 stands for the session's.
    keyctl = 'perl -e \'require "syscall.ph"; $_ = "roots-ring"; %s\''
    join = keyctl % "syscall(&SYS_keyctl, 1, $_); exec @ARGV"
    show = keyctl % '$_ = " " x 99; syscall(&SYS_keyctl, 6, -3, $_, 99); print "ring:$_"'
    report = probe(site, f"{join} {RENEW}", show)[1]
    check("ring:" in report and "roots-ring" not in report, report)


@test("the test of an owner's route inherits nothing from root, not even its memory")
def owner(scratch):
    site = client(scratch, join="--owner postgres")
    site.sh("app", "sed -i /^ssh-route/d /home/postgres/.config/moat/client.yaml")
    output, report = probe(site, "moat join --ssh --owner postgres", INHERITED + "ps -u postgres -o args")
    has(output, "connects through the members' sshd")
    inherits_nothing(report, "postgres")
    has(report, "HOME=/home/postgres", "moat-job try-route")  # a new run of the program


@test("a server that root starts without systemd inherits nothing, and root still sees its log")
def foreground(scratch):
    site = Site(scratch, "one", separate=True)
    init = site.start("one", "unshare -m sh -c 'mount -t tmpfs none /run/systemd && "
                             "ROOT_SECRET=1 exec moat init --members 1 7</etc/passwd'")
    init.logs("until you stop this command")
    server = site.sh("one", "pgrep -u moat").strip()
    report = site.sh("one", f"cd /proc/{server} && tr '\\0' '\\n' <environ && ls -l fd")
    check("ROOT_SECRET" not in report and "/etc/passwd" not in report, report)
    has(report, " 2 -> pipe:")
    same(site.sh("one", f"ps -o sid= {server}").strip(), server)
    site.sh("one", "moat ctl put a 1")
    site.sh("one", f"kill -ABRT {server}")
    check(init.ends() != 0, init.log())
