"""A cluster that is backed up to a directory, lost, and restored by `moat init --restore`.

Each member has its own --dir in ann's home: "old" before the loss, and "new" after it.
"""

import re

from harness import has, same
from init_site import RUNNING
from invited import Local, tokens_in, tokens_of

KEYS = "--key restore.key --recovery-key recovery.key"
RESTORE = f"moat init --dir new --name m1 --restore bucket {KEYS}"


class Lost(Local):
    """The client directory `app` belongs to a user who may write /app/*."""

    def found(self, members=1, options="--recovery-key recovery.key", moat="moat"):
        self.grow(f"{moat} init --dir old --name m1 {options}", "old", members, moat)
        self.add_client("app", moat)
        self.sh("moat ctl put /app/key first && moat backup init bucket")
        return self

    def grow(self, line, directory, members=1, moat="moat"):
        """Run init and the joins, whose directories are numbered from 2. Return what init printed."""
        init = self.start(f"{line} --members {members}")
        joins = [self.start(f"{moat} join --dir {directory}{n} --name m{n} --client-port {n}2379 "
                            f"--peer-port {n}2380 {token}")
                 for n, token in enumerate(tokens_of(init, members - 1), 2)]
        for program in (*joins, init):
            program.logs(RUNNING)
        return init.logs("The cluster is ready").log()

    def add_client(self, user, moat="moat"):
        token, = tokens_in(self.sh(f"{moat} invite --no-wait --user {user} --write '/app/*'"))
        self.sh(f"{moat} join --dir {user} {token}")

    def lose(self):
        """Bring the backup up to date, and stop all members."""
        self.sh("moat backup run --once")
        self.stop_all()

    def stop_all(self):
        self.stop(*(program for program in self.programs if program.alive()))

    def restore(self, options="", members=1):
        return self.grow(f"{RESTORE} {options}", "new", members)

    def renewal(self, client):
        """If the restored members are on other hosts, clients need the printed command."""
        printed = re.findall("moat join --renew --endpoints .*", "".join(p.log() for p in self.programs))
        return f"{printed[-1] if printed and self.spread else 'moat join --renew'} --dir {client}"

    def serves(self, client="app", moat="moat"):
        if self.spread:
            self.sh(self.renewal(client))
        same(self.sh(f"{moat} ctl get /app/key --print-value-only", MOAT_CLIENT_DIR=client), "first\n")

    def refuses(self, client):
        has(self.fails(self.renewal(client)), "revoked")
