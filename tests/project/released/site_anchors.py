"""Lists the places in the site that a teacher can link to. tests/site/test_released_anchors.py looks for them.

`make release` runs this file with the release on its path, and stores what it prints in the release's folder.
"""

import json
import re
from html.parser import HTMLParser
from pathlib import Path
from tempfile import TemporaryDirectory

from consensus_lab.site.build import build

LINKED_TAGS = ("h1", "h2", "h3", "h4", "h5", "h6", "figure", "dt", "details")
"""The theme and the drawings give ids to other elements, too, but no page offers a link to those."""
KEPT_FOR_OLD_LINKS = re.compile(r'<(?:a class="moved"|span) id="([^"]+)"[^>]*></(?:a|span)>')


class Page(HTMLParser):
    def __init__(self, file: Path) -> None:
        super().__init__()
        self.ids: list[str] = []
        text = file.read_text("utf-8")
        self.anchors: list[str] = KEPT_FOR_OLD_LINKS.findall(text)
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        anchor = dict(attrs).get("id")
        if not anchor:
            return
        self.ids.append(anchor)
        if tag in LINKED_TAGS and not anchor.startswith("__"):
            self.anchors.append(anchor)


def anchors_in(site: Path) -> dict[str, list[str]]:
    """The anchors of each page, in all languages."""
    return {file.relative_to(site).as_posix(): Page(file).anchors for file in sorted(site.rglob("*.html"))}


if __name__ == "__main__":
    with TemporaryDirectory() as folder:
        build(Path(folder))
        print(json.dumps(anchors_in(Path(folder)), indent=1))
