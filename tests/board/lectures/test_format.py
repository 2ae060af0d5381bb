"""Lecture files as teachers write and save them, and the commands that take them."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.board.lectures.reading import load_lecture, read_lecture
from consensus_lab.cli import main
from consensus_lab.plugins.catalogue import scenario_files

HEAD = "consensus-lab lecture 1\ntitle: Monday\n"
NEW = HEAD.replace("1", "2")
STORY = "consensus-lab lecture 5\nrelease: 0.12.0\ntitle: Monday\nstory ping/answered\n"


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def command(*words):
    return CliRunner().invoke(main, words)


def notes_of(text, encoding="utf-8", file="a.lecture"):
    Path(file).write_bytes(text.encode(encoding))
    return command("play", file, "--notes")


MISTAKES = {
    "line 1: this line must read 'consensus-lab lecture 5'": "",
    "line 1: this lecture has a newer format": "consensus-lab lecture 6\nvideo x",
    "line 2: a lecture must say whose stories it plays": "consensus-lab lecture 3\ntitle: A",
    "line 2: a release is written like": "consensus-lab lecture 3\nrelease: newest",
    "line 2: this needs release 99.0.0": "consensus-lab lecture 3\nrelease: 99.0.0",
    "line 3: 'release:' needs the first line 'consensus-lab lecture 5'": NEW + "release: 0.5.0",
    "line 2: this line must read 'title: TEXT'": "consensus-lab lecture 1\ncard A",
    "line 5: a line cannot begin with 'crad'": HEAD + "\n# a comment\ncrad A",
    "line 3: the text is missing": HEAD + "card",
    "line 3: there is no story": HEAD + "story ping/answerd",
    "line 3: ping/answered has the rounds 0-4": HEAD + "story ping/answered 2-5",
    "line 3: ping/answer-lost has the rounds 0-4": HEAD + "story ping/answer-lost 3-2",
    "line 3: this line must read 'beside STORY": HEAD + "beside ping/answered",
    "line 3: a question needs 2 to 9 answers": HEAD + "ask Why? | a | b",
    "line 3: the cast of ping takes": HEAD + "free ping servers=3",
    "line 3: a cast's parameter is written": HEAD + "free paxos 5",
    "line 3: minutes must be a whole number": HEAD + "minutes: 1.5",
    "line 4: the actions of a what-if need the first line": HEAD + "story ping/answered\nwhat if: A | 1 | B",
    "line 5: the actions of a what-if need the first line": HEAD + "free ping\nwhat if: A | 0 | c | B\n1 round",
    "line 5: this line must read 'what if: QUESTION | ROUND | OUTCOME'": STORY + "what if: A | 1",
    "line 6: a what-if with actions has no keys": STORY + "what if: A | 1 | c | B\ncrash server",
    "line 7: an action belongs directly below its 'what if:'": STORY + "what if: A | 1 | B\nnote: C\ncrash server",
    "line 6: a line cannot begin with 'notes:'": STORY + "  what if: A | 1 | B\n  notes: C",
    "line 26: too many actions": STORY + "what if: A | 1 | B\n" + "1 round\n" * 21,
    "line 14: too many what-ifs": STORY + "what if: A | 1 | B\n" * 10,
    "line 4: 'title:' belongs before": HEAD + "card A\ntitle: B",
    "line 8: too many lines": HEAD + "- a\n" * 6,
    "line 3: too many columns": HEAD + "card " + "字" * 66,
    "line 102: too many slides": HEAD + "card A\n" * 100,
    "line 3: this kind of slide needs the first line 'consensus-lab lecture 5'": HEAD + "rules paxos",
    "line 3: ping has no rules card": NEW + "rules ping",
    "line 3: the card of paxos has the parts 1-5": NEW + "rules paxos 6",
    "line 3: this line must read 'flow HEADING | STORY'": NEW + "flow ping/answered",
    "line 3: ping has no table of costs": NEW + "costs A | ping",
    "line 3: this table has no row 'al'": NEW + "costs A | paxos | al",
    "line 3: a table needs a head and a row": NEW + "table A\n- a | b\ncard B",
    "line 5: this line must read '- CELL | CELL'": NEW + "table A\n- a | b\n- c",
    "line 13: too many rows": NEW + "table A\n" + "- a | b\n" * 10,
    "too many characters": HEAD + "\n" * 100_000,
}


@pytest.mark.parametrize("message", MISTAKES)
def test_a_mistake_is_reported_with_its_line(message):
    result = notes_of(MISTAKES[message])
    assert result.exit_code == 2
    assert message in " ".join(result.output.split())


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32"])
def test_a_file_from_windows_and_a_chinese_keyboard_reads_like_a_clean_one(encoding):
    clean = HEAD + "ask 谁？ | *我 | 你\n  note: 好\n"
    typed = clean.replace("\n", " \r\n").replace("|", "｜").replace("  note: ", "\t\u3000Note：")
    assert "**✓ 我**" in notes_of(typed, encoding, "A.LECTURE.txt").output == notes_of(clean).output
    assert "line 3" in notes_of(clean, "gbk").output


def test_a_file_of_version_1_has_the_same_slides_in_version_2():
    old = (Path(__file__).parents[2] / "project" / "released" / "0.4.0" / "my.lecture").read_text("utf-8")
    assert old.startswith("consensus-lab lecture 1")
    new = old.replace("lecture 1", "lecture 2", 1)
    assert read_lecture(old, Path()).parts == read_lecture(new, Path()).parts


def test_a_scenario_is_found_from_the_folder_of_the_lecture():
    Path("week 1").mkdir()
    Path("week 1/my story.txt").write_bytes(scenario_files()["ping/request-lost"].read_bytes())
    assert "Ask in round 2" in notes_of(HEAD + "story my story.txt 1-3", file="week 1/a.lecture").output


def test_a_new_lecture_has_notes_and_is_never_overwritten():
    assert command("new", "lecture", "第 1 讲").exit_code == 0
    assert command("new", "lecture", "第 1 讲", "--from", "lecture/zab").exit_code == 2
    assert "Minutes 17-22" in command("play", "第-1-讲.lecture", "--notes").output
    assert command("new", "lecture", "../up").exit_code == 2
    command("new", "lecture", "copy", "--from", "lecture/zab")
    assert load_lecture("copy.lecture").parts == load_lecture("lecture/zab").parts


@pytest.mark.parametrize("words", ["lecture/paxos", "paxos --notes", "lecture/zab --step 3", "gone.lecture"])
def test_a_command_that_does_not_fit_is_refused(words):
    result = command("play", *words.split())
    assert (result.exit_code, "lecture" in result.output) == (2, True)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("lecture/two-phase-commit --slide 0", "there is no slide 0; lecture/two-phase-commit has the slides 1-19"),
        ("lecture/two-phase-commit --slide 20", "there is no slide 20"),
        ("lecture/zab --slide two", "'two' is not a valid integer"),
        ("lecture/zab --slide 2 --notes", "leave out --slide"),
        ("lecture/zab --step 9", "use --slide 9"),
        ("paxos/duel --slide 2", "--slide is for a lecture"),
        ("paxos/duel --speaker", "--speaker is for a lecture"),
        ("lecture/zab --speaker --notes", "leave out the other options"),
        ("missing.lecture --speaker", "cannot read missing.lecture"),
        ("--slide 2", "--slide is for a lecture"),
    ],
)
def test_a_slide_that_cannot_be_opened_is_refused_with_the_reason(words, message):
    result = command("play", *words.split())
    assert result.exit_code == 2
    assert message in " ".join(result.output.split())


def test_the_lecture_to_copy_needs_no_prefix():
    assert command("new", "lecture", "copy", "--from", "zab").exit_code == 0
    assert load_lecture("copy.lecture").parts == load_lecture("lecture/zab").parts


def test_a_name_that_is_almost_a_lectures_gets_advice(monkeypatch):
    monkeypatch.setattr("consensus_lab.cli.play.is_terminal", lambda stream: True)
    assert "did you mean lecture/raft-2 or lecture/raft?" in command("play", "lecture/raft-1").output
    assert "'consensus-lab play lecture/raft-2'" in command("play", "raft-2").output
