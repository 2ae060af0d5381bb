"""Where the words of messages live: in a subject's teaching material, or in an outside protocol's own file."""

import ast
import subprocess
import sys
from pathlib import Path
from textwrap import dedent

import pytest

from consensus_lab import protocols
from consensus_lab.board.speech import speech_of, token_of
from consensus_lab.kernel import message
from consensus_lab.presentation.labels import WORDS, label_of, shown
from consensus_lab.presentation.picture import Chip

MESSAGES = sorted(Path(protocols.__file__).parent.glob("*/messages.py"))
PRELUDE = """
import sys
from consensus_lab.kernel import message
from consensus_lab.presentation.labels import shown
from consensus_lab.protocols.ping.messages import Booked, Request
"""


def printed_by(program: str) -> list[str]:
    """Run a program in a fresh process, in which no words are loaded yet."""
    if sys.platform == "emscripten":
        pytest.skip("WebAssembly has no processes")
    command = [sys.executable, "-c", PRELUDE + dedent(program)]
    return subprocess.run(command, stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout.splitlines()


def test_words_are_loaded_on_first_use():
    program = """
        import consensus_lab.protocols.raft
        print([name for name in sys.modules if ".teaching" in name])
        print(Request("A1").speech())
        print(hasattr(Booked, "speech"))
    """
    assert printed_by(program) == ["[]", "Please book seat A1.", "False"]


def test_a_subclass_inherits_the_words_that_it_does_not_replace():
    program = """
        @message
        class Urgent(Request):
            def speech(self):
                return "Hurry! " + Request.speech(self)

        print(Urgent("A1").speech())
        print(Urgent("A1").token().text)
        print(hasattr(Urgent, "on_clock"))
    """
    assert printed_by(program) == ["Hurry! Please book seat A1.", "book A1", "False"]


def test_a_users_words_win_although_ours_are_first_needed_later():
    program = """
        shown(Request, speech=lambda _: "One seat, please.")
        print(Request("A1").token().text)
        print(Request("A1").speech())
    """
    assert printed_by(program) == ["book A1", "One seat, please."]


def test_the_module_with_the_words_may_be_imported_first():
    program = """
        import consensus_lab.protocols.ping.teaching.words.messages
        print(Request("A1").speech())
    """
    assert printed_by(program) == ["Please book seat A1."]


@message
class Knock:
    pass


@message
class KnockWithMethods:
    def on_arrow(self):
        return "a knock"

    def token(self):
        return Chip("knock")

    def speech(self):
        return "Is anyone there?"


shown(Knock, on_arrow=lambda _: "a knock", token=lambda _: Chip("knock"), speech=lambda _: "Is anyone there?")


@pytest.mark.parametrize("knock", [Knock(), KnockWithMethods()], ids=["shown", "methods"])
def test_an_outside_protocol_declares_its_words_in_its_own_file(knock):
    assert label_of(knock) == "a knock"
    assert token_of(knock, "name", "label") == Chip("knock")
    assert speech_of(knock, "label") == "Is anyone there?"


@pytest.mark.parametrize("file", MESSAGES, ids=lambda file: file.parent.name)
def test_the_messages_that_students_read_have_no_words_for_pictures(file):
    names = set()
    for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
        if isinstance(node, ast.alias | ast.FunctionDef):
            names.add(node.name)
        elif isinstance(node, ast.keyword):
            names.add(node.arg)
    assert not names & {"Chip", *WORDS}
