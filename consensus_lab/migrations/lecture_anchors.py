"""The anchors under which a release offered the notes on a lecture's slides.

An anchor is made from a slide's number and heading, so it changes when either of them does.
"""

from pathlib import Path

TABLE = Path(__file__).with_suffix(".txt")


def released_anchors(lecture: str) -> dict[int, list[str]]:
    """Return the anchors that should lead to each of a lecture's present slides, by the slide's number."""
    anchors = {}
    for line in TABLE.read_text(encoding="utf-8").splitlines():
        if line.startswith(f"{lecture} "):
            _, slide_number, *names = line.split()
            anchors[int(slide_number)] = names
    return anchors
