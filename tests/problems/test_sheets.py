"""What `consensus-lab problems` writes."""

import asyncio
import os
import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main

FORMS = ("decide-alone", "who-wins", "logical-clock", "broken-rule")


@pytest.fixture(autouse=True)
def elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def files_in(out):
    return {path.relative_to(out).as_posix(): path.read_text(encoding="utf-8") for path in Path(out).rglob("*.*")}


def written(out, *words):
    result = CliRunner().invoke(main, ["problems", "--out", out, "--seed", "sesame", *words])
    assert result.exit_code == 0, result.output
    return files_in(out)


def test_only_the_key_has_the_seed_and_the_answers():
    files = written("a", *FORMS)
    for suffix in ("md", "html"):
        for secret in ("sesame", "consensus-lab play", "Answer: [^_]", "Step by step"):
            assert re.search(secret, files[f"key/sheet.{suffix}"])
            assert not re.search(secret, files[f"sheets/sheet.{suffix}"])
    assert written("b", *FORMS, "--seed", "other")["sheets/sheet.md"] != files["sheets/sheet.md"]


@pytest.mark.long
def test_a_seed_gives_the_same_files_in_another_process():
    command = [sys.executable, "-m", "consensus_lab", "problems", "--seed", "sesame", "--out", "b/quiz"]
    subprocess.run(command, check=True, capture_output=True, env={**os.environ, "PYTHONHASHSEED": "77"})
    assert written("a/quiz") == files_in("b/quiz")


@pytest.mark.long
def test_the_commands_of_the_key_open_the_screen(monkeypatch):
    key, opened = written("a", "broken-rule", "lock-line")["key/sheet.md"], []

    async def look(app):
        async with app.run_test(size=(100, 30)) as pilot:
            await pilot.press("right", "right")
            opened.append(app.export_screenshot().replace("&#160;", " "))

    monkeypatch.chdir("a/key")
    monkeypatch.setattr("consensus_lab.cli.play.is_terminal", lambda stream: True)
    monkeypatch.setattr("textual.app.App.run", lambda app, **_: asyncio.run(look(app)))
    for command in re.findall(r"`consensus-lab (.*)`", key):
        assert CliRunner().invoke(main, command.split(), catch_exceptions=False).exit_code == 0
    for title, screen in zip(re.findall(r"## \d\. (.*)", key), opened, strict=True):
        assert title in screen


def test_each_student_has_a_sheet_that_a_latecomer_does_not_change():
    names = ["Name", "张伟", "张伟", "All", "../<b>*x*"]
    Path("a.csv").write_text("\r\n".join(names), encoding="utf-16")
    Path("b.csv").write_text("\n".join([*names, "Late"]), encoding="utf-8")
    first, second = (written(out, "logical-clock", "--class", f"{out}.csv") for out in "ab")
    sheets = {name: text for name, text in first.items() if re.fullmatch(r"sheets/.*\.md", name)}
    assert len({text.partition("##")[2] for text in sheets.values()}) == first["sheets/all.html"].count("<h1>") == 4
    assert sheets.items() <= second.items()
    assert len({text.partition("##")[0] for text in sheets.values()}) == 4, "namesakes must find their own keys"
    assert "&lt;b&gt;" in first["sheets/b-x.html"]
    assert r"\<b\>\*x\*" in sheets["sheets/b-x.md"]


def test_moodle_gives_points_for_the_answers_of_the_key():
    files = written("a", *FORMS)
    questions = ElementTree.fromstring(files["key/moodle.xml"])[1::2]
    assert all("cellpadding" in each.findtext("questiontext/text") for each in questions)
    assert [each.get("type") for each in questions] == ["multichoice", "multichoice", "numerical", "shortanswer"]
    for question, key in zip(questions, re.findall(r"Answer: (.*)\*\*", files["key/sheet.md"]), strict=True):
        marks = {a.findtext("text").replace(" ", ""): float(a.get("fraction")) for a in question.iter("answer")}
        assert [text for text, mark in marks.items() if mark > 0] == key.split("; ")
        assert sum(marks[text] for text in key.split("; ")) == pytest.approx(100)


@pytest.mark.parametrize(
    ("words", "said"),
    [(["paxso"], "paxos"), (["--out", "a"], "already"), (["--class", "no.csv"], "no.csv"), (["--count", "201"], "200")],
)
def test_bad_input_is_refused_and_nothing_is_written(words, said):
    written("a", "logical-clock")
    before, result = files_in("."), CliRunner().invoke(main, ["problems", *words])
    assert (result.exit_code, files_in(".")) == (2, before)
    assert said in result.output
