"""A file that is too large or too deeply nested is refused with a plain reason, and a full disk leaves no half."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.board.stills import _plan_in
from consensus_lab.cli import main
from consensus_lab.course.turns.files import load_turn
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins import descriptor
from consensus_lab.scenarios import script, script_header, script_runner
from consensus_lab.user_code.user_files import SMALL_FILE
from consensus_lab.zookeeper.serve.configuration.jvm_flags import read_assignments
from consensus_lab.zookeeper.serve.configuration.properties import read_properties

HEADER = "title: Long\nprotocol: two-phase-commit\n\n"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def run(story: str):
    Path("story.txt").write_text(story, "utf-8")
    return CliRunner().invoke(main, ["run", "story.txt", "--quiet"])


@pytest.mark.parametrize(
    ("lines", "reason"),
    [("pause p1\nresume p1\n", "at most 500,000 steps"), ("\n\n\n\n\n", "at most 2,000,000 lines")],
    ids=["steps", "blank lines"],
)
def test_a_story_of_a_million_steps_is_refused_before_its_lines_are_read(lines: str, reason: str, monkeypatch):
    monkeypatch.setattr(script, "header_of", None)
    result = run(HEADER + lines * 500_000)
    assert result.exit_code == 2
    assert reason in result.output


def test_the_header_narration_and_remarks_are_not_steps(monkeypatch):
    monkeypatch.setattr(script_header, "MOST_STORY_STEPS", 2)
    story = HEADER + "pause p1\n> It sleeps.\n# a remark\n\nresume p1\n"
    assert run(story).exit_code == 0
    assert "line 9" in run(story + "pause p1\n").output


def test_a_count_does_not_lead_a_story_past_the_limit(monkeypatch):
    monkeypatch.setattr(script_runner, "MOST_STORY_STEPS", 20)
    Path("story.txt").write_text("title: Endless\nprotocol: raft\n\nrun 999999999\n", "utf-8")
    result = CliRunner().invoke(main, ["run", "story.txt", "--quiet", "--steps", "30"])
    assert "it has taken 30 steps" in result.output


@pytest.mark.parametrize("read", [read_properties, lambda path: read_assignments(path, {})], ids=["zoo.cfg", "flags"])
def test_a_huge_file_of_settings_is_refused(read):
    with open("huge", "wb") as file:
        file.truncate(SMALL_FILE + 1)
    with pytest.raises(BadInput, match="more than 10,000,000 bytes"):
        read(Path("huge"))


NESTED = {
    "arrays": "a = " + "[" * 5000 + "]" * 5000,
    "tables": "a = " + "{a = " * 5000 + "1" + "}" * 5000,
    "keys": "a." * 900 + "a = 1",
}
READERS = {
    "descriptor": descriptor.read,
    "turn": lambda path: load_turn(str(path)),
    "still": lambda path: _plan_in(path.read_text("utf-8"), path.name),
}


@pytest.mark.parametrize("reader", READERS)
@pytest.mark.parametrize("nested", NESTED)
def test_deeply_nested_toml_gets_a_plain_reason(nested: str, reader: str):
    path = Path("deep.toml").absolute()
    path.write_text(NESTED[nested], "utf-8")
    with pytest.raises(BadInput, match=r"deep\.toml.*nested more than 100 levels deep"):
        READERS[reader](path)


@pytest.mark.parametrize("kind", ["protocol", "lesson", "project", "lecture"])
def test_new_on_a_full_disk_leaves_nothing_and_can_be_repeated(kind: str):
    def write_nothing(path: Path, *arguments, **options) -> None:
        path.touch()
        raise OSError(28, "No space left on device")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Path, "write_text", write_nothing)
        assert CliRunner().invoke(main, ["new", kind, "mine"]).exit_code == 2
    assert list(Path().iterdir()) == []
    assert CliRunner().invoke(main, ["new", kind, "mine"]).exit_code == 0
