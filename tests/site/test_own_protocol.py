"""The page that goes from a vote to a log: its code and commands, done one after the other as a reader does."""

import ast
import re
import shlex
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from tests.conftest import REPO

pytestmark = pytest.mark.long

PAGE = (REPO / "site" / "pages" / "your-own-protocol.md").read_text("utf-8")
BLOCK = re.compile(r'^```(?P<kind>\w+)(?: title="(?P<file>[\w.]+)")?\n(?P<text>.*?)^```$', re.MULTILINE | re.DOTALL)
BLOCKS = list(BLOCK.finditer(PAGE))


@pytest.mark.soak_only(
    ci_runs="test_a_changed_rule_sends_the_same_steps_another_way", in_file="tests/site/test_laboratory.py"
)
def test_every_step_of_the_page_does_what_it_says(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for block in BLOCKS:
        if block["kind"] == "console":
            for command in re.split(r"^\$ ", block["text"], flags=re.MULTILINE)[1:]:
                follow(command)
        else:
            file = tmp_path / "raft" / block["file"]
            new = put_into(file.read_text("utf-8"), block["text"]) if block["file"] == "raft.py" else block["text"]
            file.write_text(new, encoding="utf-8")
    assert pytest.main(["-q", "-p", "no:cacheprovider", "--rootdir", str(tmp_path), str(tmp_path / "raft")]) == 0


def follow(command: str) -> None:
    """Every line that the page shows is among those that the command prints, in this order."""
    words, *shown = command.splitlines()
    printed = CliRunner().invoke(main, shlex.split(words)[1:]).output
    assert not re.search("may say little|is not checked", printed), printed
    at = 0
    for line in shown:
        assert line in printed[at:], f"{words} does not print {line!r}:\n{printed}"
        at = printed.index(line, at) + len(line)


def put_into(old: str, new: str) -> str:
    """Replace the classes, functions and imports that have the same name; put others before the first role."""
    for name, code in definitions(new).items():
        known = definitions(old)
        if name in known:
            old = old.replace(known[name], code)
        else:
            first = known["import consensus_lab.kernel" if name.startswith("import") else "Server"]
            old = old.replace(first, f"{code}\n\n\n{first}")
    return old


def definitions(text: str) -> dict[str, str]:
    """The source of everything that stands at the top level of a file, by name."""
    lines, found = text.splitlines(keepends=True), {}
    for node in ast.parse(text).body:
        start = min([node.lineno, *(decorator.lineno for decorator in getattr(node, "decorator_list", []))])
        name = f"import {node.module}" if isinstance(node, ast.ImportFrom) else getattr(node, "name", f"line {start}")
        found[name] = "".join(lines[start - 1 : node.end_lineno]).rstrip("\n")
    return found
