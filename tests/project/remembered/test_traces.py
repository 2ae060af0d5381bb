"""The files that commands leave behind for later: traces of failures, and what the screen saves when it fails."""

from pathlib import Path

import pytest

from consensus_lab.tui.saving import rescue
from tests.cli.test_commands import invoke
from tests.language.text.test_commands import RULES
from tests.project.remembered.damage import DAMAGE, ENCODINGS, damage, forbid_writing, save_again
from tests.tui.screens import scenario

TRACE = Path(".consensus-lab/refuted.trace")


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("rules.py").write_text(RULES.format(text="oh"))


def refute() -> str:
    done = invoke("check", "two-phase-commit", "--cast", "participant=rules.py:Raises")
    assert (done.exit_code, type(done.exception)) == (1, SystemExit), done.output
    assert "raised ValueError" in done.output
    return done.output


@pytest.mark.parametrize("kind", DAMAGE)
def test_a_damaged_trace_is_refused_in_a_sentence_and_written_anew(kind: str) -> None:
    refute()
    whole = TRACE.read_bytes()
    damage(TRACE, kind)
    refused = invoke("replay", str(TRACE))
    assert (type(refused.exception), len(refused.stderr.splitlines())) == (SystemExit, 1)
    refute()
    assert TRACE.read_bytes() == whole


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_a_trace_may_be_edited_on_windows(encoding: str) -> None:
    refute()
    before = invoke("replay", str(TRACE)).output
    save_again(TRACE, encoding)
    assert invoke("replay", str(TRACE)).output == before


@pytest.mark.parametrize("obstacle", ["a folder", "a file for the folder", "not writable"])
def test_the_verdict_is_given_where_no_trace_can_be_kept(obstacle: str, monkeypatch: pytest.MonkeyPatch) -> None:
    if obstacle == "a folder":
        TRACE.mkdir(parents=True)
    elif obstacle == "a file for the folder":
        TRACE.parent.write_text("mine")
    else:
        forbid_writing(monkeypatch)
    assert refute().count("could not be saved") == 1


def test_a_second_failure_of_the_screen_keeps_the_files_of_the_first() -> None:
    for reason in ("first", "second"):
        rescue(scenario(), ValueError(reason))
    assert "first" in Path("commits-1.crash.txt").read_text()
    assert "second" in Path("commits-2.crash.txt").read_text()
    assert invoke("replay", "commits-1.trace").exit_code == 0
