"""The limits document (moatpb.Limits), written as in an access file.

    set_limits(call, users={"ann": {"bytes": 1000, "writes": None, "enforce": False, "audit": True}},
               default={"keys": 10}, tenants=True)

`call(path, **fields)` makes one call as root and returns the reply, as Client.call does.
A limit of None is `unlimited`. Rates are per second.
"""

import pb

KINDS = ["bytes", "keys", "writes", "write-bytes", "reads", "watches", "leases", "connections"]
MODES = {None: 0, True: 1, False: 2}
GET, SET = "/moatpb.Limits/Get", "/moatpb.Limits/Set"

LIMIT = pb.Message(kind=(1, int), value=(2, int), unlimited=(3, bool))
USER = pb.Message(name=(1, str), limits=(2, [LIMIT]), mode=(3, int), audit=(4, bool))
DOCUMENT = pb.Message(
    users=(1, [USER]), defaults=(2, [LIMIT]), mode=(3, int), tenants=(4, bool), audit=(5, bool)
)
REPLY = pb.Message(header=(1, pb.HEADER), document=(2, DOCUMENT), version=(3, int), level=(4, int))
pb.METHODS[GET] = (pb.Message(), REPLY)
pb.METHODS[SET] = (pb.Message(document=(1, DOCUMENT), version=(2, int)), REPLY)


def limit_list(settings):
    return [
        {"kind": KINDS.index(kind), "value": value or 0, "unlimited": value is None}
        for kind, value in settings.items()
        if kind not in ("enforce", "audit")
    ]


def document(users=None, default=None, enforce=None, tenants=False, audit=False):
    listed = [
        {
            "name": name,
            "limits": limit_list(own),
            "mode": MODES[own.get("enforce")],
            "audit": own.get("audit", False),
        }
        for name, own in (users or {}).items()
    ]
    defaults = limit_list(default or {})
    return {"users": listed, "defaults": defaults, "mode": MODES[enforce], "tenants": tenants, "audit": audit}


def set_limits(call, **settings):
    """Replace the whole document, and return the reply."""
    return call(SET, document=document(**settings), version=call(GET).version)
