"""Draw figures as an SVG bar chart."""
from html import escape
from typing import List, NamedTuple, Optional

WIDTH, COLUMNS, MARGIN = 840, 2, 20
NAME_WIDTH, VALUE_WIDTH = 78, 84
BAR_STEP, BAR_HEIGHT, TITLE_HEIGHT, PANEL_GAP, HEAD_HEIGHT = 19, 13, 22, 16, 48
INK, OURS, THEIRS = "#1f2328", "#0b62c4", "#9aa4af"


class Bar(NamedTuple):
    """One server's figure. Without a value, only the text is drawn."""

    name: str
    value: Optional[float]
    text: str


class Panel(NamedTuple):
    """One measurement. The first bar is moat's."""

    title: str
    bars: List[Bar]


def label(x: float, y: float, text: str, attributes: str = "") -> str:
    """Return a text element."""
    return f'<text x="{x:.0f}" y="{y:.0f}"{attributes}>{escape(text)}</text>'


def draw_panel(panel: Panel, left: float, top: float) -> List[str]:
    """Return a panel's elements. Its scale is linear, and begins at zero."""
    room = (WIDTH - MARGIN) / COLUMNS - MARGIN - NAME_WIDTH - VALUE_WIDTH
    largest = max(entry.value or 0 for entry in panel.bars) or 1
    elements = [label(left, top + 13, panel.title, ' font-weight="bold"')]
    for i, entry in enumerate(panel.bars):
        y = top + TITLE_HEIGHT + i * BAR_STEP
        length = max(1, room * entry.value / largest) if entry.value else 0
        elements += [
            label(left, y + 11, entry.name),
            f'<rect x="{left + NAME_WIDTH:.0f}" y="{y:.0f}" width="{length:.1f}" '
            f'height="{BAR_HEIGHT}" fill="{THEIRS if i else OURS}"/>',
            label(left + NAME_WIDTH + length + 6, y + 11, entry.text)]
    return elements


def draw(caption: str, panels: List[Panel]) -> str:
    """Return the SVG document. It has its own background, so it is readable on any page."""
    step = TITLE_HEIGHT + BAR_STEP * max((len(panel.bars) for panel in panels), default=0) + PANEL_GAP
    height = HEAD_HEIGHT + step * -(-len(panels) // COLUMNS)
    elements = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
        f'viewBox="0 0 {WIDTH} {height}" role="img" font-family="sans-serif" font-size="12" '
        f'fill="{INK}">',
        f"<title>{escape(caption)}</title>",
        f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="6" fill="#ffffff" '
        f'stroke="{THEIRS}"/>',
        label(MARGIN, 28, caption, ' font-size="13"')]
    for i, panel in enumerate(panels):
        left = MARGIN + i % COLUMNS * (WIDTH - MARGIN) / COLUMNS
        elements += draw_panel(panel, left, HEAD_HEIGHT + i // COLUMNS * step)
    return "\n".join([*elements, "</svg>\n"])
