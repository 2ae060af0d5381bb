"""The same pages made by zensical, the successor of mkdocs-material: complete, and with figures that can be stepped."""

from pathlib import Path

import pytest
from selenium.webdriver.common.keys import Keys

from consensus_lab.site.sources import BuildFailed
from tests.site.player import Player
from tests.site.successor import check_menu, zensical

pytestmark = pytest.mark.long

CONFIG = """
site_name: A site
docs_dir: pages
nav:
  - index.md
  - Further:
      - More: more.md
"""


@pytest.fixture
def config(tmp_path: Path) -> Path:
    """The configuration of a site with two pages."""
    (tmp_path / "pages").mkdir()
    for name in ("index", "more"):
        (tmp_path / "pages" / f"{name}.md").write_text(f"# The page {name}\n", "utf-8")
    (tmp_path / "mkdocs.yml").write_text(CONFIG, "utf-8")
    return tmp_path / "mkdocs.yml"


def test_it_makes_the_same_pages(site, successor):
    assert {page.name for page in successor.glob("*.html")} == {page.name for page in site.glob("*.html")}


def test_its_figures_can_be_stepped(browser, address, successor):
    browser.get(f"{address.removesuffix('course/')}{successor.name}/distribution.html")
    player = Player(browser, "answered", "board")
    player.keys(Keys.ARROW_RIGHT, Keys.ARROW_RIGHT)
    assert player.round == 2


def test_a_page_outside_the_menu_is_named(config):
    check_menu(config)
    (config.parent / "pages" / "forgotten.md").write_text("# Forgotten\n", "utf-8")
    (config.parent / "pages" / "more.md").unlink()
    with pytest.raises(BuildFailed, match=r"^forgotten.md is not in the menu; more.md is in the menu, but there is no"):
        check_menu(config)


def test_a_link_to_nowhere_fails_its_build(config, tmp_path):
    (config.parent / "pages" / "more.md").write_text("# More\n\n[A link](nowhere.md)\n", "utf-8")
    with pytest.raises(BuildFailed, match="page does not exist"):
        zensical(config, tmp_path / "out")
