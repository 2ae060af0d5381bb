"""Makes the 404 pages work below any path of a host, although the build was not told the site's address.

Without that address, mkdocs links each of them as if it were at the top of its host. We make those links relative, and
add a script that finds the site and goes to the page in its own folder.
"""

import re
from pathlib import Path

from consensus_lab.site.sources import SOURCES, read_page

SCRIPT = SOURCES / "pages" / "player" / "find-site.js"
START_OF_PATH = re.compile(r'(\b(?:href|src)="|"(?:base|search)": ?"|\bnew URL\(")/(?!/)')
"""The slash with which a path begins: in a link, in the theme's configuration, or in the scope of its settings."""
FORWARDING = re.compile(r"<script data-forward>.*?</script>", re.DOTALL)
"""The script of `theme/404.html` that forwards the readers of a translation. It relies on the site's address."""
CHARSET = '<meta charset="utf-8">'


def make_pages_portable(site: Path) -> None:
    """Rewrite the 404 page of each language in a built site."""
    translations = sorted(f"{page.parent.name}/" for page in site.glob("*/404.html"))
    for folder in ("", *translations):
        page = site / folder / "404.html"
        html = FORWARDING.sub("", page.read_text("utf-8"))
        html = START_OF_PATH.sub(r"\1./", html)
        # Without scripts, the best guess is that the site is at the top of its host.
        guess = f'<noscript><base href="/{folder}"></noscript>'
        attributes = f'data-folder="{folder}" data-translations="{" ".join(translations)}"'
        script = f"<script {attributes}>\n{read_page(SCRIPT)}</script>"
        page.write_text(html.replace(CHARSET, CHARSET + guess + script, 1), "utf-8")
