"""The page saves a step's method without Python, and must write the same file as the terminal does."""

import json
import subprocess

import pytest

from consensus_lab.grading.lessons import lessons
from consensus_lab.steps.files import steps_of
from consensus_lab.steps.methods import is_unwritten, method_in, with_method
from tests.conftest import REPO, needs

SCRIPT = """
const fs = require("fs");
globalThis.window = { ConsensusLab: { step: {} } };
eval(fs.readFileSync("site/pages/player/step/methods.js", "utf8"));
const { methodIn, withMethod, isUnwritten } = window.ConsensusLab.step.methods;
const answers = JSON.parse(fs.readFileSync(0, "utf8")).map(([text, shipped, name, typed]) =>
  [methodIn(text, name), isUnwritten(text, shipped, name), withMethod(text, name, typed)]);
console.log(JSON.stringify(answers));
"""
TYPED = (
    "def rule(self):\n    return '$& $1'",
    "\n  \ndef rule(self):\r\n\tpass\n\n   \n# a comment\nunindented = 1\n\n",
    '"""A text that looks like a docstring."""\nclass Inner:\n    pass',
    "def rule(self:\n    '''never closed",
    "",
)


@pytest.mark.long
def test_the_script_and_the_python_module_agree():
    cases = []
    expected = []
    for lesson in lessons():
        shipped = lesson.read("exercise.py")
        for name in [step.exercise for step in steps_of(lesson).all if step.exercise]:
            reworded = shipped.replace('NotImplementedError(\n            "', 'NotImplementedError(\n            "So: ')
            edited = [with_method(shipped, lesson, name, typed) for typed in TYPED]
            with_comments = shipped.replace("\n\n\nclass ", "\n\n\n# a remark\nclass ")
            texts = [shipped, reworded, with_comments, shipped.replace("\n", "\r\n"), shipped.replace("    ", "\t")]
            for number, text in enumerate([*texts, *edited]):
                typed = TYPED[number * 2 % len(TYPED)]
                cases.append((text, shipped, name, typed))
                written = with_method(text, lesson, name, typed)
                expected.append([method_in(text, name), is_unwritten(text, lesson, name), written])
    command = [needs("node"), "-e", SCRIPT]
    done = subprocess.run(command, input=json.dumps(cases), cwd=REPO, capture_output=True, encoding="utf-8", check=True)
    assert cases
    for case, answer, right in zip(cases, json.loads(done.stdout), expected, strict=True):
        assert answer == right, case[2:]
