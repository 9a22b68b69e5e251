"""A server with one user for each of the reserved administrative roles."""

from auth_session import AUTH, BOTH, CHEAP, Session, move_in, perm
from harness import same

TASKS = ("snapshot", "compact", "inspect")


def start(scratch, users, *flags):
    """A server where each user may write /NAME/ and has the given reserved roles."""
    server = scratch.server(CHEAP, *flags)
    server.start()
    session = Session(server.address)
    for task in TASKS:
        session.good(None, AUTH + "RoleAdd", name="moat:" + task)
    for name, tasks in users.items():
        session.good(None, AUTH + "UserAdd", name=name, password=name + "-pw")
        session.good(None, AUTH + "RoleAdd", name=name)
        session.good(None, AUTH + "RoleGrantPermission", name=name,
                     perm=perm(BOTH, f"/{name}/".encode(), f"/{name}0".encode()))
        for role in (name, *("moat:" + task for task in tasks)):
            same(session(None, AUTH + "UserGrantRole", user=name, role=role)[0], "OK")
    move_in(session)
    for name in ("root", *users):
        same(session.login(name, name + "-pw")[0], "OK")
    return server, session
