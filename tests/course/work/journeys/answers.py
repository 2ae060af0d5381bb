"""Writes right answers, and finds them again. Each has its own signature, which stays with it wherever it is copied."""

import ast
import os
import re
import textwrap
from pathlib import Path
from typing import NamedTuple

from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.grading.lessons import find_lesson

PING = "00_ping"
WITH_STEPS = "01_two_phase_commit"
PROJECT = "20_commit"
EXERCISES = {
    PING: ("SendingCaller", "WaitingCaller", "BookingServer"),
    WITH_STEPS: ("CountingCoordinator", "PromisingParticipant", "DoubtfulParticipant"),
    PROJECT: ("NoFaults",),
}
"""What a journey may answer. These are quick to grade."""
SIGNATURE = re.compile(r'"answer (\d+) by (\w+) to (\w+) (\w+)"')
NEVER_ANSWERED = ("consensus_lab", "tests", "site")

VOTES = """\
from consensus_lab.kernel import message


@message
class Vote:
    willing: bool
"""
SERVER = '''\
"""Lesson 20_commit: all servers vote, which is enough while nothing fails."""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Process, upon
from consensus_lab.protocols.atomic_commit import Abort, Begin, Commit
from my_votes import Vote


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    willing: bool
    has_voted: bool = False
    yes_votes: int = 0

    @upon(Begin)
    def begin(self, begin, ctx):
        {signature}
        if not self.has_voted:
            self.has_voted = True
            ctx.broadcast(self.servers, Vote(self.willing))

    @upon(Vote)
    def count(self, vote, ctx):
        self.begin(Begin(), ctx)
        self.yes_votes += vote.willing
        if not vote.willing:
            ctx.decide(Abort())
        elif self.yes_votes == len(self.servers):
            ctx.decide(Commit())
'''


class Answer(NamedTuple):
    number: int
    author: str
    lesson: str
    exercise: str

    def __str__(self) -> str:
        return f"answer {self.number} by {self.author} to {self.lesson} {self.exercise}"

    @property
    def signature(self) -> str:
        """A statement, because a change to only a comment is no answer."""
        return f'_ = "{self}"'

    @property
    def rule(self) -> str:
        """The solution's method, with the signature as its first statement."""
        header, body = method_in(find_lesson(self.lesson).read("solution.py"), self.exercise).split("\n", 1)
        return f"{header}\n    {self.signature}\n{body}"


def write(answer: Answer, file: Path) -> None:
    """A project's answer is the whole file, and a second module."""
    if answer.lesson == PROJECT:
        file.write_text(SERVER.format(signature=answer.signature), "utf-8")
        file.with_name("my_votes.py").write_text(VOTES, "utf-8")
    else:
        _put_rule(answer, answer.rule, file)


def write_with_helper(answer: Answer, file: Path, helper: Path, *, imports_at_top: bool) -> None:
    """Add the solution to the module `helper`, and let the rule call it."""
    solution = find_lesson(answer.lesson).read("solution.py")
    statements = ast.parse(solution).body
    imports = [ast.unparse(each) for each in statements if isinstance(each, ast.ImportFrom) and _is_for_rules(each)]
    (function,) = ast.parse(method_in(solution, answer.exercise)).body
    with helper.open("a", encoding="utf-8") as module:
        print(*imports, ast.unparse(function), sep="\n", file=module)

    call = f"{function.name}({', '.join(argument.arg for argument in function.args.args)})"
    own_import = f"import {helper.stem}\n"
    body = f"{answer.signature}\n{'' if imports_at_top else own_import}{helper.stem}.{call}\n"
    _put_rule(answer, f"def {call}:\n{textwrap.indent(body, '    ')}", file)
    text = file.read_text("utf-8")
    if imports_at_top and f"\n{own_import}" not in text:
        file.write_text(text.replace("\nfrom consensus_lab", f"\n{own_import}from consensus_lab", 1), "utf-8")


def _is_for_rules(statement: ast.ImportFrom) -> bool:
    return not statement.module.startswith("consensus_lab.grading")


def _put_rule(answer: Answer, rule: str, file: Path) -> None:
    text = with_method(file.read_text("utf-8"), find_lesson(answer.lesson), answer.exercise, rule)
    file.write_text(text, "utf-8")


def answers_in_text(text: str) -> set[Answer]:
    return {Answer(int(number), *rest) for number, *rest in SIGNATURE.findall(text)}


def answers_in(file: Path) -> set[Answer]:
    return answers_in_text(file.read_text("utf-8")) if file.is_file() else set()


def answers_below(top: Path) -> dict[Path, set[Answer]]:
    """Every exercise.py with answers, except for the product's hidden backups and copies."""
    found = {}
    for folder, subfolders, _ in os.walk(top):
        subfolders[:] = sorted(name for name in subfolders if name not in NEVER_ANSWERED and not name.startswith("."))
        file = Path(folder, "exercise.py")
        if answers := answers_in(file):
            found[file] = answers
    return found
