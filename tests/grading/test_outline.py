"""Of a long rule, a project's picture keeps the lines that the report speaks of, also on a small screen."""

import runpy
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import click
import pytest

from consensus_lab.cli.fitted_failure import fitted_failure
from consensus_lab.grading.pictures.outline import MOST_LINES, Focus, last_obstacle, outline
from consensus_lab.grading.pictures.paths import PathTracer, Visit
from consensus_lab.grading.reports import Result
from consensus_lab.presentation.comparison import Comparison, Item, Section

RESETS = [f"self.field_{number} = 0" for number in range(14)]
SERVER = """
class Server:
    def tick(self):
        self.become()
        have = [index for index in (1, 2) if index > 2]
        if self.is_enough(have):
            self.become()

    def is_enough(self, have):
        return len(have) > 1

    def become(self):
        """ + "\n        ".join(RESETS)
FAILED = Result("id", "It decides", "2.1", "Loss", "Loss", 5, 0, "", False, "fail", "Harm.")


@pytest.fixture
def visits(tmp_path: Path) -> list[Visit]:
    file = tmp_path / "exercise.py"
    file.write_text(SERVER, "utf-8")
    server = runpy.run_path(str(file))["Server"]()
    tracer = PathTracer([file], repr)
    with tracer.tracing():
        server.tick()
    return tracer.visits


def on_screen(visits: list[Visit], focus: Focus, height: int) -> str:
    path = outline(visits, "Your lines", focus)
    assert len(path.lines) == MOST_LINES
    sections = [Section("A guess", (Item("The reason."),)), Section(path.heading, lines=path.lines)]
    rows = fitted_failure(replace(FAILED, picture=Comparison.of_project(sections)), 80, height)
    assert len(rows) <= height
    return click.unstyle("\n".join(rows))


@pytest.mark.parametrize("height", [8, 13, 30])
def test_the_line_that_sets_a_blamed_field_is_never_cut(visits, height):
    for number, reset in enumerate(RESETS):
        screen = on_screen(visits, Focus(blamed_fields=[f"field_{number}"]), height)
        assert reset in screen
        assert screen.count("(only some of them)") == 1
        assert height < 13 or "The reason." in screen


def test_a_condition_that_ends_a_rule_keeps_the_lines_that_feed_it(visits):
    screen = on_screen(visits, Focus(obstacle=last_obstacle(visits)), height=8)
    assert all(code in screen for code in ("have = [index", "if self.is_enough(have):", "return len(have) > 1"))


def test_a_message_that_overtakes_its_record_keeps_the_lines_that_send_and_save(tmp_path):
    checks = "".join(f"    if n + {number} > 0: pass\n" for number in range(12))
    file = tmp_path / "exercise.py"
    rule = f"def accept(n, ctx):\n{checks}    ctx.reply(n)\n    save(n, ctx)\n"
    file.write_text(f"{rule}def save(n, ctx):\n    ctx.force(n)\n", "utf-8")
    accept = runpy.run_path(str(file))["accept"]
    tracer = PathTracer([file], repr)
    with tracer.tracing():
        accept(1, SimpleNamespace(reply=id, force=id))
    screen = on_screen(tracer.visits, Focus(is_about_haste=True), height=9)
    assert screen.index("The reason.") < screen.index("ctx.reply(n)") < screen.index("save(n, ctx)")
