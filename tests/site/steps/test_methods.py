"""The page saves a step's method without Python, and must read and write a file as the terminal does."""

import json
import subprocess

import pytest

from consensus_lab.course.steps.methods import body_of, is_unwritten, with_method
from consensus_lab.grading.lessons import find_lesson, lessons
from tests.conftest import REPO, needs
from tests.course.steps.sample_files import NAME, SAMPLES, VALID, sample

pytestmark = pytest.mark.long

SCRIPT = """
const fs = require("fs");
globalThis.window = { ConsensusLab: { step: {} } };
for (const name of ["code/source", "step/methods"]) eval(fs.readFileSync(`site/pages/player/${name}.js`, "utf8"));
const { bodyOf, isUnwritten } = window.ConsensusLab.step.methods;
const answers = JSON.parse(fs.readFileSync(0, "utf8")).map(([text, shipped, name, typed]) => {
  const body = bodyOf(text, name);
  return [body.method, body.indent, isUnwritten(text, shipped, name), body.holding(typed).file];
});
console.log(JSON.stringify(answers));
"""
TYPED = (
    "def rule(self):\n    return '$& $1'",
    "\n  \ndef rule(self):\r\n\tpass\n\n   \n# a comment\nunindented = 1\n\n",
    '"""A text that looks like a docstring."""\nclass Inner:\n    pass',
    "def rule(self:\n    '''never closed",
    "",
)
LESSON = find_lesson("two-phase-commit")


def assert_agreement(cases):
    """Each case has a file, its lesson, the name of a class, and the text that is typed into the editor."""
    questions = json.dumps([(text, lesson.read("exercise.py"), name, typed) for text, lesson, name, typed in cases])
    command = [needs("node"), "-e", SCRIPT]
    done = subprocess.run(command, input=questions, cwd=REPO, capture_output=True, encoding="utf-8", check=True)
    assert cases
    for (text, lesson, name, typed), answer in zip(cases, json.loads(done.stdout), strict=True):
        body = body_of(text, name)
        assert answer == [body.method, body.indent, is_unwritten(text, lesson, name), body.holding(typed).file_text]


def test_both_agree_on_files_as_people_leave_them():
    cases = [(valid.text, LESSON, NAME, valid.shown.replace("(self)", "(me)")) for valid in VALID.values()]
    for each in [*SAMPLES.values(), sample(">    a = 1", "return a"), sample(">    a = 1", "self.a =")]:
        cases += [(each.text, LESSON, name, typed) for name in (NAME, "Next") for typed in (each.shown, *TYPED)]
    cases.append((f"class {NAME}: pass", LESSON, NAME, TYPED[0]))
    assert_agreement(cases)


def test_both_agree_after_every_key():
    method = 'def rule(self):\n    """One\n    two."""\n    a = ["#(", \\\n1]  # it\'s\n    return """\nb"""\n'
    texts = [with_method(VALID["plain"].text, LESSON, NAME, method[:length]) for length in range(len(method))]
    assert_agreement([(text, LESSON, name, TYPED[0]) for text in texts for name in (NAME, "Next")])


def test_both_agree_on_the_files_of_all_lessons():
    cases = []
    for lesson in [lesson for lesson in lessons() if not lesson.is_project]:
        shipped = lesson.read("exercise.py")
        reworded = shipped.replace('NotImplementedError(\n            "', 'NotImplementedError(\n            "So: ')
        for text in (reworded, shipped.replace("\n", "\r\n").replace("    ", "\t")):
            cases += [(text, lesson, each.name, TYPED[each.number % len(TYPED)]) for each in lesson.exercises]
    assert_agreement(cases)
