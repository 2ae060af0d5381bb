"""Reads the messages of a terminal's picture as a viewer does, by following its lines from each tip."""

import re

WAYS = {"━": "lr", "┃": "ud", "┏": "dr", "┓": "dl", "┗": "ur", "┛": "ul"}
WAYS |= {"┣": "udr", "┫": "udl", "┳": "dlr", "┻": "ulr", "╋": "udlr"}
STEPS = {"l": (-1, 0), "r": (1, 0), "u": (0, -1), "d": (0, 1)}
BACK = {"l": "r", "r": "l", "u": "d", "d": "u"}
TIPS = {"▶": "r", "◀": "l", "▲": "u", "▼": "d"}
NAMES = r"n\d(?: n\d)*"


class Picture:
    def __init__(self, drawing):
        # A token lies on its line, so the line goes on below it.
        self.lines = drawing.plain().replace("(?)", "━━━").splitlines()
        self.boxes = [spot for spot in drawing.spots if isinstance(spot.what, str)]

    def sign_at(self, x, y):
        return self.lines[y][x : x + 1] if 0 <= y < len(self.lines) and x >= 0 else ""

    def nodes_at(self, x, y, direction):
        """The nodes at which a line ends that comes to this cell: that of a box, or those that are named there."""
        for box in self.boxes:
            if box.x <= x < box.x + box.width and box.y <= y < box.y + box.height:
                return [box.what]
        line = self.lines[y]
        named = re.search(f"({NAMES}) $", line[: x + 1]) if direction == "l" else re.match(f" ({NAMES})", line[x:])
        return named[1].split() if named else []

    def ends(self, x, y, direction):
        """The nodes from which a line comes that leaves this cell in this direction. It does not end at other tips."""
        x, y = x + STEPS[direction][0], y + STEPS[direction][1]
        sign = self.sign_at(x, y)
        if sign in TIPS:
            return []
        is_in_box = any(box.x <= x < box.x + box.width and box.y <= y < box.y + box.height for box in self.boxes)
        if sign not in WAYS or is_in_box:
            return self.nodes_at(x, y, direction)
        if BACK[direction] not in WAYS[sign]:  # it passes behind another line
            return self.ends(x, y, direction)
        return [node for way in WAYS[sign] if way != BACK[direction] for node in self.ends(x, y, way)]


def read_arrows(drawing):
    """Who seems to send to whom."""
    picture = Picture(drawing)
    found = set()
    for y, line in enumerate(picture.lines):
        for x, sign in enumerate(line):
            if sign in TIPS:
                forward = TIPS[sign]
                receivers = picture.nodes_at(x + STEPS[forward][0], y + STEPS[forward][1], forward)
                back = "l" if sign == "▼" else BACK[forward]  # Above a flat box, a level line ends in this tip.
                found |= {(sender, to) for sender in picture.ends(x, y, back) for to in receivers}
    return found
