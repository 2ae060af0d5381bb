"""The problem sheets that a teacher has handed out, and their keys."""

import json
import re
from pathlib import Path
from xml.etree import ElementTree

from tests.released.comparison.release import Release, files_in, restored
from tests.released.comparison.runs import Json, Meanings, meaning_of_export
from tests.released.comparison.versions import Version

SHEETS = {
    "one-of-each-kind": (),
    "paxos": ("paxos", "--count", "3"),
    "class": ("who-wins", "broken-rule", "--class", "class.csv"),
}
CLASS_LIST = "Name,ID number\nZoë Quill,17.0\n张伟,2\n张伟,2\n"
FACT = re.compile(r"/?\w*\d\w*|/\w+")
"""A number, a node such as s1, or a path. They stay when a question is put in other words."""


def compare_sheets(old: Release, today: Version, case: str, folder: Path) -> Meanings:
    """A teacher has handed out sheets, and has kept their seed and their key. She makes them again."""
    kept = old.answer(_kept_sheets, case, folder)
    sheets = _written(today, case, folder, "--edition", str(kept["edition"]))
    runs = restored(kept["runs"], folder / "runs")
    return kept["meaning"], _meaning_of_sheets(sheets) | {"kept runs": _runs_in(today, runs)}


def _kept_sheets(old: Version, case: str, folder: Path) -> Json:
    sheets = _written(old, case, folder)
    runs = sheets / "key" / "runs"
    return {
        "edition": old.call(folder, "product.edition_of_problems"),
        "runs": files_in(runs),
        "meaning": _meaning_of_sheets(sheets) | {"kept runs": _runs_in(old, runs)},
    }


def _written(version: Version, case: str, folder: Path, *options: str) -> Path:
    (folder / "class.csv").write_text(CLASS_LIST, "utf-8")
    assert version.quick_command(folder, "problems", *SHEETS[case], "--seed", "kept", "--out", "quiz", *options)[0] == 0
    return folder / "quiz"


def _meaning_of_sheets(folder: Path) -> Json:
    """The quiz for Moodle has every problem with its key, in a form that a program can read."""
    problems = {}
    for question in ElementTree.parse(folder / "key" / "moodle.xml").iterfind("question[name]"):
        text = re.sub(r"<[^>]*>|&#?\w+;", " ", question.findtext("questiontext/text"))
        answers = question.findall("answer")
        is_chosen = question.get("type") == "multichoice"
        problems[question.findtext("name/text")] = {
            "type": question.get("type"),
            "facts": FACT.findall(text),
            "shares of the mark": [answer.get("fraction") for answer in answers],
            "answers": [
                FACT.findall(each.findtext("text")) if is_chosen else each.findtext("text") for each in answers
            ],
        }
    assert problems
    return {"sheets": sorted(file.name for file in (folder / "sheets").iterdir()), "problems": problems}


def _runs_in(version: Version, folder: Path) -> Json:
    """A key has the run of each problem as a story file."""
    runs = {}
    for file in sorted(folder.iterdir()):
        exported = folder.parent / f"{file.stem}.json"
        exit_code, _ = version.quick_command(folder, "run", str(file), "--quiet", "--json", str(exported))
        run = meaning_of_export(json.loads(exported.read_bytes())) if exported.exists() else {}
        runs[file.stem] = {"exit code": exit_code, **run}
    return runs
