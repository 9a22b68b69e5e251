"""The cases in which moat may be worse than etcd. docs/reference/differences.md must explain each.

An entry names the measures (verdict.MEASURES), selects the scenes, and quotes the page:

    Explained(("late_s",), lambda scene: any(fault.kind == "hung disk" for fault in scene.faults),
              "a sentence of the page")

No entry can excuse an early expiry, a missed watch event or a member's exit."""

from verdict import Explained

EXCEPTIONS = [
    Explained(("sent_kb", "limited_kb"), lambda scene: sum(r.size for r in scene.requests) < 200000,
              "each link of an idle cluster carries about 4 kB/s in each direction"),
]
