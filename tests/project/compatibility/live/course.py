"""What a newcomer does first, on any system: one step with its verdict, and one page of the local site.

Both start processes and replace files. `make test-windows`, `make test-macos` and the workflow for GitHub name this
file, which no command collects by itself.
"""

import os
import sys
from contextlib import suppress
from pathlib import Path

import psutil

from tests.patience import until
from tests.project.compatibility.live.servers import line_with, running
from tests.site.local_server import ADDRESS, fetch, is_alive
from tests.tui.course.conftest import home  # noqa: F401
from tests.tui.course.test_writing import FILE, HEADER, PASSES, RIGHT, in_editor, saved
from tests.tui.screens import on_screen


@on_screen
async def test_a_step_fails_a_wrong_rule_and_passes_the_right_one() -> None:
    async with in_editor((160, 45)) as learner:
        shown = await learner.run(HEADER + "    pass  # 还没写")
        assert "must decide Commit" in shown
        assert PASSES not in shown
        assert PASSES in await learner.run(RIGHT)
        assert learner.screen.projector.film.slides
        assert saved() == RIGHT


@on_screen
async def test_a_rule_is_saved_in_its_own_folder_after_another_program_has_had_the_file_open() -> None:
    """Windows refuses to replace a file that is open."""
    async with in_editor() as learner:
        with FILE.open("rb"):
            await learner.write(RIGHT)
            assert (saved() == RIGHT) == (sys.platform != "win32")
        learner.screen.watch_file()
        assert saved() == RIGHT
        assert not (Path.home() / "consensus-lab" / FILE).exists()


def test_the_local_site_serves_a_chapter_and_its_workers_end_with_it(tmp_path: Path):
    without_downloads = {"CONSENSUS_LAB_MIRROR": "off", "PIP_NO_INDEX": "1", "PATH": str(Path(sys.executable).parent)}
    environment = os.environ | without_downloads | {"XDG_CACHE_HOME": str(tmp_path)}
    workers: list[psutil.Process] = []
    try:
        with running("site", "--port", 0, "--no-open", env=environment) as server:
            address = ADDRESS.search(line_with(server, "http://127.0.0.1:"))[0]
            page = fetch(f"{address}zh/two-phase-commit.html")
            workers = psutil.Process(server.pid).children(recursive=True)
        assert "二阶段提交" in page
        assert "count-the-votes" in page
        until(lambda: not any(map(is_alive, workers)))
    finally:
        for worker in workers:
            with suppress(psutil.NoSuchProcess):
                worker.kill()
