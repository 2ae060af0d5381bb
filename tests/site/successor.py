"""Makes the site with zensical, too, so that pages and configuration stay fit for the successor of mkdocs."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from consensus_lab.site.build import generate
from consensus_lab.site.edition import CHINESE
from consensus_lab.site.publishing.offline import list_files
from consensus_lab.site.sources import BuildFailed, read_yaml
from tests.site.menu import pages_in


@contextmanager
def also_by_zensical(target: Path) -> Iterator[None]:
    """A build in this block also puts the same pages into `target`, before it deletes its expanded copy of them."""

    def last_step(built: Path) -> None:
        zensical(built.parent / "site" / "mkdocs.yml", target)
        zensical(built.parent / "site" / f"mkdocs.{CHINESE}.yml", target / CHINESE)
        shutil.copytree(built / "fonts", target / "fonts")
        list_files(built)

    with patch("consensus_lab.site.build.list_files", last_step):
        yield


def zensical(config: Path, target: Path) -> None:
    """Strict. Zensical says nothing of a page that the menu lacks, so the menu is compared with the pages here.

    It writes only below the folder of its configuration, so the site is moved from there to `target`, a new folder.
    """
    assert not target.exists()
    check_menu(config)
    generate("zensical", "build", "--strict", "-f", str(config))
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.move(config.parent / "site", target)


def check_menu(config: Path) -> None:
    """Raises BuildFailed if a page is not in the menu, or an entry of the menu has no page."""
    settings = read_yaml(config)
    folder = config.parent / settings["docs_dir"]
    listed = {*pages_in(settings["nav"]), *settings.get("not_in_nav", "").split()}
    there = {page.relative_to(folder).as_posix() for page in folder.rglob("*.md")}
    if listed != there:
        problems = [f"{page} is not in the menu" for page in sorted(there - listed)]
        problems += [f"{page} is in the menu, but there is no such page" for page in sorted(listed - there)]
        raise BuildFailed("; ".join(problems))
