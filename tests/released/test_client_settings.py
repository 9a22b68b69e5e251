"""A client directory's client.yaml, as a release wrote it."""

import json
import os
import shutil
from pathlib import Path

from harness import MOAT, has, plain_environment, run, same, test


@test("the first format of client.yaml is read")
def first_format(scratch):
    shutil.copy(Path(__file__).parent / "client-directory-1.yaml", scratch.sub("client.yaml"))
    for name in ("cert.pem", "key.pem", "servers.pem"):
        Path(scratch.sub(name)).touch()
    environment = {**plain_environment(), "MOAT_CLIENT_DIR": scratch.path}
    status, out, err = run([MOAT, "ctl", "env", "-w", "json"], env=environment)
    same(status, 0, err.decode())
    same(json.loads(out)["ETCDCTL_ENDPOINTS"], "https://10.0.0.1:2379,https://[fd00::2]:2379")
    same(json.loads(out)["ETCDCTL_KEY"], os.path.join(scratch.path, "key.pem"))
    has(err.decode(), "through SSH")
