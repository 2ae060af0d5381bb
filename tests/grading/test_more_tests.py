"""A file of more tests, a teacher's or a student's own: its name and encoding do not matter, and a mistake in it is
never blamed on the answers.
"""

from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main
from consensus_lab.grading.lessons import find_lesson

pytestmark = pytest.mark.long

SOLUTION = find_lesson("ping").folder / "solution.py"
TESTS = "class TestSendingCaller:\n    def test_it(self, exercise):\n        assert exercise.SendingCaller  # 有\n"


@pytest.fixture(autouse=True)
def answers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("exercise.py").write_bytes(SOLUTION.read_bytes())


def invoke(words: str, tests: str) -> Result:
    return CliRunner().invoke(main, [*words.split(), tests])


@pytest.mark.soak(in_ci=["hidden[1].py.txt-gbk"], covering="brackets, a second suffix and a legacy encoding")
@pytest.mark.parametrize(
    ("name", "encoding"), [("hidden tests.v2.py", "utf-8"), ("HIDDEN.PY", "utf-16"), ("hidden[1].py.txt", "gbk")]
)
def test_any_name_and_encoding_will_do(name: str, encoding: str) -> None:
    Path(name).write_text(TESTS, encoding)
    shown = invoke("grade exercise.py 1 --tests", name)
    assert (shown.exit_code, "3 of 3 points" in shown.output) == (0, True), shown.output
    assert invoke("kit gradescope ping kit.zip --tests", name).exit_code == 0


@pytest.mark.soak(in_ci=["syntax-hidden", "import-own", "name-kit"], covering="each mistake and each command")
@pytest.mark.parametrize(
    "words",
    ["grade exercise.py 1 --tests", "grade ping 1 --own-tests", "kit gradescope ping kit.zip --tests"],
    ids=["hidden", "own", "kit"],
)
@pytest.mark.parametrize(
    ("mistake", "told"),
    [
        ("def test(:", "mine.py, line 4: "),
        ("import my_helpers", "mine.py, line 4: ModuleNotFoundError: No module named 'my_helpers'"),
        ("@pytest.mark.points(2)\ndef test_more(): ...", "mine.py, line 4: NameError: name 'pytest' is not defined"),
    ],
    ids=["syntax", "import", "name"],
)
def test_a_mistake_in_the_file_is_named_with_its_line(words: str, mistake: str, told: str) -> None:
    Path("mine.py").write_text(f"{TESTS}{mistake}\n", "utf-8")
    shown = invoke(words, "mine.py")
    assert (shown.exit_code, told in shown.output) == (2, True), shown.output
    assert not Path("kit.zip").exists()


@pytest.mark.parametrize("words", ["grade exercise.py 1 --tests", "kit gradescope ping kit.zip --tests"])
def test_a_file_without_tests_is_refused(words: str) -> None:
    Path("mine.py").write_text("def check_it(exercise): ...\n", "utf-8")
    shown = invoke(words, "mine.py")
    assert (shown.exit_code, "mine.py has no test" in shown.output) == (2, True), shown.output
