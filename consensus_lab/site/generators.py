"""The programs that make HTML of the pages: mkdocs and zensical.

Readers get the site that mkdocs makes. Its theme is maintained until May 2027, and zensical is the successor of both.
The tests make the site with zensical, too, so that pages and configuration stay fit for either.
"""

from __future__ import annotations

import importlib.util
import os
import shutil
import subprocess
import sys
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path
from typing import Any

from consensus_lab.site.sources import BuildFailed


def mkdocs(config: Path, target: Path, strict: bool = True) -> None:
    """Strict: a warning, such as a link to nowhere, fails the build."""
    _run("mkdocs", "build", *["--strict"] * strict, "-f", str(config), "-d", str(target))


def zensical(config: Path, target: Path) -> None:
    """Strict, too. Zensical says nothing of a page that the menu lacks, so the menu is compared with the pages here.

    It writes only below the folder of its configuration, so the site is moved from there to `target`, a new folder.
    """
    if importlib.util.find_spec("zensical") is None:
        raise BuildFailed("zensical is not installed: pip install -e '.[test]'")
    if target.exists():
        raise BuildFailed(f"{target} exists; name a new folder")
    check_menu(config)
    _run("zensical", "build", "--strict", "-f", str(config))
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.move(config.parent / "site", target)


def blank_other_pages(folder: Path, only: Collection[str]) -> None:
    """For a quick preview: leave only a title of the pages that are not named. Without names, all pages stay."""
    pages = {page.stem: page for page in folder.glob("*.md")}
    if unknown := sorted(name for name in only if name not in pages and not name.startswith("lecture-")):
        raise BuildFailed(f"there is no page {unknown[0]}; a page is named like its file, without .md")
    for name, page in pages.items():
        if only and name not in only:
            page.write_text(f"---\ndescription: {name}\n---\n\n# {name}\n", encoding="utf-8")


def _run(program: str, *arguments: str) -> None:
    quiet = os.environ | {"NO_MKDOCS_2_WARNING": "1"}  # else mkdocs advertises at every build
    command = [sys.executable, "-m", program, *arguments]
    done = subprocess.run(command, env=quiet, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise BuildFailed(f"{program} says:\n{(done.stderr + done.stdout).strip()}")


def check_menu(config: Path) -> None:
    """Raises BuildFailed if a page is not in the menu, or an entry of the menu has no page."""
    import yaml  # mkdocs brings it

    settings: Mapping[str, Any] = yaml.safe_load(config.read_text(encoding="utf-8"))
    folder = config.parent / settings["docs_dir"]
    listed = set(pages_in(settings["nav"]))
    there = {page.relative_to(folder).as_posix() for page in folder.rglob("*.md")}
    if listed != there:
        problems = [f"{page} is not in the menu" for page in sorted(there - listed)]
        problems += [f"{page} is in the menu, but there is no such page" for page in sorted(listed - there)]
        raise BuildFailed("; ".join(problems))


def pages_in(nav: Any) -> Iterator[str]:
    """The pages in a menu, which is a text, a list, or a mapping with titles."""
    if isinstance(nav, str):
        yield nav
    else:
        for part in nav.values() if isinstance(nav, dict) else nav:
            yield from pages_in(part)
