"""The chapter "Finding a bug" shows the runs that the fuzzer finds, and what the commands print."""

import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.language.catalogue import speaking
from consensus_lab.protocols.ping.messages import Success
from consensus_lab.site.figures import performed
from consensus_lab.site.sources import SOURCES
from tests.site.browser.asking import changed, run_of
from tests.site.chapters.test_debugging import assert_shows

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def printed(command):
    return CliRunner().invoke(main, command.split()).output


@pytest.mark.parametrize(("folder", "language"), [("pages", "en"), ("zh", "zh")])
def test_the_reports_are_those_of_the_commands(folder, language, monkeypatch):
    page = (SOURCES / folder / "finding-a-bug.md").read_text("utf-8")
    report, proof, stuck = re.findall(r"```text\n(.*?)```", page, re.DOTALL)
    command, _, proved = proof.removeprefix("$ consensus-lab ").partition("\n")
    monkeypatch.setenv("CONSENSUS_LAB_LANG", language)
    with speaking(language):
        assert_shows(report, printed("fuzz ping/booked-twice"))
        assert_shows(proved, printed(command))
        assert_shows(report.partition("\n")[0], printed(command.replace("booked-once", "booked-twice")))
        assert_shows(stuck, printed("fuzz ping/stuck"))


@pytest.mark.parametrize(("story", "options"), [("many-faults", "--no-shrink"), ("booked-twice", ""), ("stuck", "")])
def test_a_figure_is_the_run_that_the_fuzzer_saves(story, options):
    printed(f"fuzz ping/{story} {options}")
    (trace,) = Path().glob("*/*.trace")
    saved = re.findall(r"(?m)^[\d.]+  (.+?)(?:  \|.*)?$", trace.read_text("utf-8"))
    assert saved == [str(step.choice) for step in performed(f"ping/{story}").trace]


def test_the_line_that_the_reader_is_asked_to_add_ends_the_wait():
    old = "self.send_request(overdue.seat, ctx)"
    told = changed("ping/stuck", "HastyCaller.give_up", old, f"{old}; ctx.set_timer(overdue, ANSWER_WITHIN)")
    assert [each.value for each in run_of(told).steps[-1].world.decisions] == [Success("A1")]
