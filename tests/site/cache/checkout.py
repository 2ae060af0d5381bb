"""A copy of the repository that a test may edit, with a cache of its own."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from consensus_lab.site.fetching.package_cache import cache_folder
from tests.conftest import REPO
from tests.patience import PATIENCE
from tests.shipped_lessons import copy_lessons

PING = "consensus_lab/protocols/ping"
PAGE = """# A page {#a-page}

The first paragraph.

<!-- trace: ping/answered -->

<!-- source: ping server.Server -->

<!-- widget: one-call -->

<!-- trace: ping/refused -->
"""
"""Takes the place of a long chapter, so that the tests have little to make."""
PAGE_NAME = "distribution"


class Checkout:
    def __init__(self, parent: Path) -> None:
        folder = parent / "checkout"
        self.folder = folder
        shutil.copytree(REPO / "consensus_lab", folder / "consensus_lab")
        copy_lessons(folder / "lessons")
        shutil.copytree(REPO / "site", folder / "site", ignore=shutil.ignore_patterns("site"))
        for edition in ("pages", "zh"):
            (folder / "site" / edition / f"{PAGE_NAME}.md").write_text(PAGE, "utf-8")

        # The copy shares the third-party files that have been fetched already.
        self.cache = parent / "cache" / "consensus-lab"
        self.cache.mkdir(parents=True)
        for fetched in cache_folder().glob("*"):
            if not fetched.name.startswith(("site", "tmp")):
                (self.cache / fetched.name).symlink_to(fetched)
        self.environment = os.environ | {"XDG_CACHE_HOME": str(self.cache.parent)}

    def edit(self, name: str, old: str, new: str) -> None:
        file = self.folder / name
        text = file.read_text("utf-8")
        assert old in text
        file.write_text(text.replace(old, new), "utf-8")

    def command(self, script: str, *arguments: object) -> list[str]:
        """The command for a Python script. If it runs in the copy's folder, it imports the copy's package."""
        return [sys.executable, "-c", script, *map(str, arguments)]

    def run(self, script: str, *arguments: object) -> str:
        options = {"capture_output": True, "text": True, "timeout": 5 * PATIENCE}
        done = subprocess.run(
            self.command(script, *arguments), cwd=self.folder, env=self.environment, check=False, **options
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    def entries(self) -> dict[Path, int]:
        """The files of the cached parts, each with the time when it was written."""
        return {file: file.stat().st_mtime_ns for file in self.cache.glob("site-parts-*/*") if not file.suffix}
