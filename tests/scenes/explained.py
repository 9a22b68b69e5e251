"""The cases in which moat may be worse than etcd. docs/reference/differences.md must explain each.

An entry names the measures (verdict.MEASURES), selects the scenes, and quotes the page:

    Explained(("late_s",), lambda scene: any(fault.kind == "hung disk" for fault in scene.faults),
              "a sentence of the page")

No entry can excuse an early expiry, a missed watch event or a member's exit."""

from scene import Scene
from verdict import Explained


def _may_move_to_limited_links(scene: Scene) -> bool:
    """Another fault can move the leadership before the links of a follower get their limit."""
    begins = sorted(scene.faults, key=lambda fault: fault.effects[0].begin_s)
    return len(begins) == 2 and begins[1].kind == "rate" and len(begins[1].effects[0].links) > 2


EXCEPTIONS = [
    Explained(("sent_kb", "limited_kb"), lambda scene: sum(r.size for r in scene.requests) < 200000,
              "each link of an idle cluster carries about 4 kB/s in each direction"),
    Explained(("limited_kb",), _may_move_to_limited_links,
              "the new leader's links carry the leader's traffic, even if they become slow afterwards"),
]
