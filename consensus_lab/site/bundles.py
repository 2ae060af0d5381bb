"""Joins the player's many scripts and style sheets into a few files, so that a page makes few requests.

`extra.bundles` in mkdocs.yml lists the files of each bundle. Their text is not changed, so this needs no Node.js. A
relative address in a file therefore starts from the bundle's folder, and so does `document.currentScript`.
"""

from collections.abc import Iterable
from pathlib import Path

from consensus_lab.site.sources import read_page, read_yaml


def bundles_of(sources: Path) -> dict[str, list[Path]]:
    """Return the files of each bundle, by the bundle's path in the site. Raises BuildFailed."""
    settings = read_yaml(read_page(sources / "mkdocs.yml"))
    bundles = settings.get("extra", {}).get("bundles", {})
    return {bundle: [sources / "pages" / path for path in paths] for bundle, paths in bundles.items()}


def joined(files: Iterable[Path]) -> str:
    """Return the text of a bundle. Raises BuildFailed."""
    sections = []
    for file in files:
        text = read_page(file)
        if file.suffix == ".js":
            # As with separate files, a script that fails in some browser must not keep the later ones from running.
            text = f"try {{\n{text}\n}} catch (error) {{ reportError(error); }}\n"
        sections.append(f"/* {file.parent.name}/{file.name} */\n{text}")
    return "\n".join(sections)
