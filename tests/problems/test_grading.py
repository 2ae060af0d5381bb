"""`consensus-lab problems --grade` grades a schedule, and the key, the list and the notes say what a teacher needs."""

import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.language.command_lines import words_of

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def problems(*words):
    return CliRunner().invoke(main, ["problems", *words], catch_exceptions=False)


def key_of(*words):
    assert problems(*words, "--seed", "exam 26", "--out", "exam").exit_code == 0
    return Path("exam/key/sheet.md").read_text("utf-8")


@pytest.mark.parametrize("kind", ["break-the-rule", "order-the-calls"])
def test_the_command_in_the_key_grades_a_schedule(kind, monkeypatch):
    key = key_of("logical-clock", kind)
    [(file, example)] = re.findall(r"`consensus-lab problems --grade (\S+) (\w+)`", key)
    assert f"--grade {file} {example}" in Path("exam/key/sheet.html").read_text("utf-8")
    assert "--grade" not in Path("exam/sheets/sheet.md").read_text("utf-8")
    monkeypatch.chdir("exam/key")

    right = re.findall(r"Answer: (.*)\*\*", key)[-1].split(" or ")
    for answer in (*right, ", ".join(example.lower()), *(f"{'，'.join(example)}{end}" for end in ".。．｡！")):
        result = problems("--grade", file, *answer.split())
        assert result.exit_code == 0
        assert re.fullmatch(r"[A-H]+ is correct\.\n", result.output)

    mistaken = re.findall(r"→ ([A-H]+)", key)[-1]
    result = problems("--grade", file, mistaken)
    assert result.exit_code == 1
    assert result.output.startswith(f"{mistaken} is not correct. ")
    if kind == "break-the-rule":
        assert "In your run, only one value is chosen." in result.output
        assert "doesn't follow the question's rules" in problems("--grade", file, example + "A").output


@pytest.mark.parametrize("text", ["", "[]", "title: A run", '{"format": 2, "right": ["AB"], "outcomes": {"": "No."}}'])
def test_another_file_is_refused(text):
    Path("other.json").write_text(text, "utf-8")
    result = problems("--grade", "other.json", "AB")
    assert result.exit_code == 2
    assert "key/schedules" in result.output


def test_a_missing_answer_is_not_graded():
    key_of("order-the-calls")
    assert problems("--grade", "exam/key/schedules/sheet-01.json").exit_code == 2


@pytest.mark.long
def test_the_key_has_the_command_that_makes_its_sheet_again():
    key = key_of("who-wins", "logical-clock", "--count", "3")
    [command] = re.findall(r"generated with: consensus-lab problems (.*)", key)
    assert problems(*words_of(command), "--out", "again").exit_code == 0
    assert Path("again/key/sheet.md").read_text("utf-8") == key


def test_the_list_names_the_kinds_that_ask_for_a_schedule():
    ending = problems("--list").output.partition("ask for a schedule")[2]
    assert set(re.findall(r"^  (\S+)", ending, re.MULTILINE)) == {
        "order-the-phases",
        "break-the-rule",
        "order-the-epochs",
        "order-the-election",
        "order-the-calls",
    }
    assert "schedule" not in problems("--list", "who-wins").output


def test_a_count_that_leaves_out_a_name_is_pointed_out():
    output = problems("paxos", "logical-clock", "break-the-rule", "--count", "2", "--out", "a").output
    assert "no room for break-the-rule." in output
    assert "no room" not in problems("paxos", "logical-clock", "--count", "2", "--out", "b").output


@pytest.mark.parametrize(
    ("words", "advice"), [(["4pc"], "problems --list"), (["--edition", "0.5.0"], "only edition 7")]
)
def test_a_wrong_name_or_edition_gets_short_advice(words, advice):
    result = problems(*words)
    assert result.exit_code == 2
    assert advice in result.output
    assert len(result.output) < 400
