"""What a user gets wrong ends in a sentence: in a rule, a script, a name, a number, or where nothing can be written."""

import shlex
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.scenarios.script_runner import CannotStart
from consensus_lab.tui.opening import open_session
from tests.cli.test_commands import GOOD, invoke

SCRIPT = """
import sys
from consensus_lab.scenarios.scenario import scenario
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.participant import Participant

class Mine(Participant):
    {rule}

@scenario("A story", cast(participant=Mine))
def story(stage):
    {body}
"""
START_RULE = "def expect_request(self, start, ctx): "
VOTE_RULE = "def vote(self, request, ctx): "
SLIPS = {
    "a verb that a stage has not": ("pass", "stage.nope()", "story.py, line 13: AttributeError: 'Stage' object has no"),
    "a choice that is none": ("pass", "stage.take(5)", "line 13: TypeError: a step is a choice or its text"),
    "a script that exits": ("pass", "sys.exit(7)", "story.py, line 13: SystemExit: 7"),
    "a rule that exits": (
        VOTE_RULE + "sys.exit(7)",
        "stage.take('submit coordinator Begin'); stage.run()",
        "rule vote raised SystemExit on VoteRequest(T1): 7",
    ),
    "a rule for Start that raises": (START_RULE + "raise ValueError('oh')", "pass", "before the first step, p1's rule"),
    "a rule for Start that exits": (START_RULE + "sys.exit(7)", "pass", "before the first step, p1's rule"),
}


@pytest.mark.parametrize("what", SLIPS)
def test_an_error_in_a_users_code_is_a_sentence_with_its_line(what: str, tmp_path: Path) -> None:
    rule, body, sentence = SLIPS[what]
    story = tmp_path / "story.py"
    story.write_text(SCRIPT.format(rule=rule, body=body))
    shown = invoke("run", str(story), "-q")
    assert shown.exit_code == 1, shown.output
    assert shown.exception is None or isinstance(shown.exception, SystemExit)
    assert sentence in shown.output


def test_a_rule_that_exits_is_reported_with_the_line_of_the_scenario(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(SCRIPT.format(rule=VOTE_RULE + "sys.exit(7)", body="pass"))
    story = tmp_path / "story.txt"
    cast = "cast: participant=mine.py:Mine"
    story.write_text(f"title: A story\nprotocol: two-phase-commit\n{cast}\n\nsubmit coordinator Begin\nrun\n")
    shown = invoke("run", str(story), "-q")
    assert shown.exit_code == 1
    assert f"{story}, line 6: p1's rule vote raised SystemExit on VoteRequest(T1): 7" in shown.output


@pytest.mark.parametrize("rule", [VOTE_RULE, START_RULE])
@pytest.mark.parametrize("command", ["run", "check", "fuzz", "play"])
def test_every_command_explains_an_error_of_python(command: str, rule: str, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    body = "stage.take('submit coordinator Begin'); stage.run()"
    Path("story.py").write_text(SCRIPT.format(rule=rule + "ctx.forse(1)", body=body))
    if command != "play":
        shown = invoke(command, "story.py" if command == "run" else "story.py:Mine").output
    else:
        try:
            shown = open_session("story.py").failure
        except CannotStart as error:
            shown = str(error)
    assert " ".join(shown.split()).count("Did you mean force?") == 1, shown
    if command in ("check", "fuzz") and rule == VOTE_RULE:
        *lines, last = shown.splitlines()
        assert last.startswith("Look at it: consensus-lab play ")
        assert "consensus-lab " not in "".join(lines)
        assert "Did you mean force?" in invoke("replay", last.split()[5]).output


INTERRUPTED = {
    "in a rule": (VOTE_RULE + "raise KeyboardInterrupt", "stage.take('submit coordinator Begin'); stage.run()",
                  "interrupted at step 2, 'deliver coordinator -> p1 VoteRequest(T1)', in Mine.vote ({story}, line 9)"),
    "in the script": ("pass", "raise KeyboardInterrupt", "interrupted after 0 steps, in story ({story}, line 13)"),
}  # fmt: skip


@pytest.mark.parametrize("what", INTERRUPTED)
def test_an_interrupt_names_the_running_step(what: str, tmp_path: Path) -> None:
    rule, body, sentence = INTERRUPTED[what]
    story = tmp_path / "story.py"
    story.write_text(SCRIPT.format(rule=rule, body=body))
    shown = invoke("run", str(story))
    assert shown.exit_code == 130
    assert sentence.format(story=story) in shown.output
    assert "coordinator  undecided" in shown.output, "what was seen until then is told"


LONG = "x" * 5000
TWICE = GOOD.replace("cast: participants=2", "cast: participants=2, participants=3")
REFUSED = {
    "a name too long for a file": (("run", f"{LONG}.txt"), "there is no story"),
    "a seed below zero": (("run", "two-phase-commit/commits", "--seed", "-4"), "-4 is not in the range"),
    "a seed that no trace could name": (("run", "two-phase-commit/commits", "--seed", "9" * 19), "is not in the range"),
    "a goal of no words": (("check", "zab", "--eventually", ""), "--eventually: cannot read '' as a claim"),
    "memory without end": (("check", "zab", "--memory", "nan"), "nan is not a number of megabytes"),
    "a name to play that is none": (("play", "nope"), "there is no story 'nope'"),
    "a name to lint that is none": (("lint", "nope"), "there is no story 'nope', nor a file of that name"),
    "a folder to lint": (
        ("lint", "/"),
        "the folder / has no exercise.py; 'consensus-lab learn start LESSON' creates one",
    ),
    "scenarios of no protocol": (("scenarios", "chord"), "there is no protocol 'chord'; there are ping, copies,"),
    "a lesson too long for a file": (("grade", LONG), "there is no lesson"),
    "a folder too long": (("learn", "start", "two-phase-commit", LONG), "File name too long"),
    "a trace too long": (("replay", f"{LONG}.trace"), "File name too long"),
    "a time that never ends": (("grade", "two-phase-commit", "--timeout", "nan"), "nan is not a number of seconds"),
    "a time without end": (("grade", "two-phase-commit", "--timeout", "inf"), "inf is not a number of seconds"),
    "a report nowhere": (("grade", "two-phase-commit", "--json", "/nowhere/a"), "cannot write /nowhere/a: No such"),
    "JUnit nowhere": (("grade", "two-phase-commit", "--report", "junit", "/nowhere/a"), "cannot write /nowhere/a: No"),
    "a script for three nodes": (
        ("run", "zab/normal", "--nodes", "5"),
        "the script of zab/normal needs the nodes n1, n2, n3",
    ),
    "a script with a fault for three nodes": (
        ("run", "two-phase-commit/ack-lost", "--nodes", "3"),
        "any number of nodes works there if the script has no faults",
    ),
    "weather of its own on TCP": (
        ("run", "paxos/duel-without-end", "--on", "tcp"),
        "its script has conditions of its own, which only",
    ),
    "a crowd on TCP": (("run", "zab/normal", "--on", "tcp", "--nodes", "26"), "at most 25, not 26"),
    "a script that speaks of others": (("run", "multi-paxos/normal", "--nodes", "2"), "there is no node s3"),
    "a trace into a folder": (("run", "two-phase-commit/commits", "--trace", "/"), "cannot write /: Is a directory"),
    "a trace without a name": (("run", "two-phase-commit/commits", "--trace", ""), "'' is not a valid file name"),
    "a trace on standard output": (("run", "zab/normal", "--trace", "-"), "'-' is not a valid file name"),
    "JSON nowhere": (("run", "two-phase-commit/commits", "--json", "/nowhere/a"), "cannot write /nowhere/a"),
}


@pytest.mark.parametrize("what", REFUSED)
def test_unusable_names_and_files_are_refused_before_the_run(
    what: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    arguments, sentence = REFUSED[what]
    shown = invoke(*arguments)
    assert shown.exit_code == 2, shown.output
    assert sentence in shown.output
    assert "steps" not in shown.output
    assert not list(tmp_path.iterdir())


WRITTEN_WRONG = {
    "a number without end": (GOOD.replace("=2", "=" + "9" * 5000), "at most 18 digits, not one of 5000"),
    "a seed without end": (GOOD.replace("cast:", f"seed: {'9' * 5000}\ncast:"), "at most 18 digits, not one of 5000"),
    "digits of another script": (GOOD.replace("=2", "=٢"), "participants must be a whole number, not '٢'"),
    "a seed of another script": (GOOD.replace("cast:", "seed: ٢\ncast:"), "seed must be a whole number, not '٢'"),
    "a parameter twice": (TWICE, "line 3: the cast sets participants twice"),
    "a header twice": (GOOD.replace("cast:", "title: Again\ncast:"), "line 3: the header says 'title:' a second time"),
}


@pytest.mark.parametrize("what", WRITTEN_WRONG)
def test_a_syntax_error_is_refused_with_its_line(what: str, tmp_path: Path) -> None:
    text, sentence = WRITTEN_WRONG[what]
    story = tmp_path / "story.txt"
    story.write_text(text)
    shown = invoke("run", str(story))
    assert shown.exit_code == 2, shown.output
    assert sentence in shown.output


def test_a_file_may_begin_with_the_mark_that_editors_of_windows_put_there(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    marked = {
        "story.txt": GOOD,
        "faults.txt": "title: x\n\nwait 1 s\n",
        "h.txt": "consensus-lab history 1\nmodel: kv\n",
    }
    for name, text in marked.items():
        (tmp_path / name).write_text(text, "utf-8-sig")
    invoke("run", "two-phase-commit/ack-lost", "-q", "--trace", "lost.trace")
    trace = tmp_path / "lost.trace"
    trace.write_text(trace.read_text("utf-8"), "utf-8-sig")
    for words in (
        ["run", "story.txt"],
        ["contrast", "faults.txt"],
        ["linearizable", "h.txt"],
        ["replay", "lost.trace"],
    ):
        assert invoke(*words).exit_code == 0, words


def test_an_empty_list_of_no_voters_is_allowed(tmp_path: Path) -> None:
    story = tmp_path / "story.txt"
    story.write_text(GOOD.replace("=2", "=2, unwilling=") + "run\nexpect p2 decided Commit(T1)\n")
    assert invoke("run", str(story)).exit_code == 0


def test_a_story_that_cannot_be_read_is_refused_with_the_reason(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    story = tmp_path / "story.txt"
    story.write_text(GOOD)
    monkeypatch.setattr(Path, "open", refused)
    shown = invoke("run", str(story))
    assert shown.exit_code == 2
    assert f"cannot read {story}: Permission denied" in shown.output


def refused(path: Path, *mode: str, **options: str) -> str:
    raise PermissionError(13, "Permission denied", str(path))


def test_an_error_of_syntax_is_placed_once(tmp_path: Path) -> None:
    story = tmp_path / "story.py"
    story.write_text("x = 1\ndef f(:\n")
    shown = invoke("run", str(story))
    meaning = "Python cannot read this line. Check its brackets, commas, colons and spelling."
    assert shown.exit_code == 2
    assert shown.output == f"consensus-lab: {story}, line 2: SyntaxError: invalid syntax. {meaning}\n"


@pytest.mark.parametrize("verb", ["check", "fuzz", "linearizable"])
def test_a_file_that_is_there_is_not_answered_with_the_names_of_protocols(verb: str, tmp_path: Path) -> None:
    story = tmp_path / "story.txt"
    story.write_text("")
    shown = invoke(verb, str(story))
    assert shown.exit_code == 2
    assert f"{story}, line 1: there is no text here" in shown.output
    assert "protocols are" not in shown.output


@pytest.mark.parametrize(
    ("target", "sentence"),
    [
        ("mine.py:Nobody", "mine.py has no class 'Nobody'; it has Mine"),
        ("folder.py:Mine", "folder.py is a folder"),
        ("empty.py:Mine", "empty.py has no class 'Mine'; it has none"),
    ],
)
def test_an_unknown_class_is_refused_with_a_list(
    target: str, sentence: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "folder.py").mkdir()
    (tmp_path / "empty.py").touch()
    (tmp_path / "mine.py").write_text("from pathlib import Path\nclass Mine: pass\ndef rule(): pass\n")
    shown = invoke("check", target)
    assert shown.exit_code == 2
    assert sentence in shown.output


ENDLESS = "title: For ever\nprotocol: zab\n\nrun\n"


def test_an_endless_run_is_stopped_and_its_result_printed(tmp_path: Path) -> None:
    story = tmp_path / "story.txt"
    story.write_text(ENDLESS)
    shown = invoke("run", str(story), "--steps", "60", "-q")
    assert shown.exit_code == 1
    assert f"{story}, line 4: it is still running after 60 steps, and may never end: give the number" in shown.output
    assert "✓ Integrity" in shown.output


def test_a_reset_asks_for_confirmation_and_needs_a_terminal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    invoke("learn", "start", "two-phase-commit", ".")
    mine = tmp_path / "exercise.py"
    mine.write_text(mine.read_text() + "# mine\n")
    for answer, code, sentence in (("", 2, "use --yes to confirm"), ("n\n", 1, "was not changed")):
        shown = CliRunner().invoke(main, ["learn", "reset", "."], input=answer)
        assert shown.exit_code == code
        assert sentence in shown.output
        assert "# mine" in mine.read_text()
    assert CliRunner().invoke(main, ["learn", "reset", "."], input="y\n").exit_code == 0
    assert "# mine" not in mine.read_text()


def test_a_syntax_error_without_a_line_names_none(tmp_path: Path) -> None:
    story = tmp_path / "story.py"
    story.write_bytes(b"x = 1\0\n")
    shown = invoke("run", str(story))
    assert shown.exit_code == 2
    assert "None" not in shown.output
    assert f"{story}: " in shown.output


def shell(command: str) -> subprocess.CompletedProcess[str]:
    words = ["sh", "-c", command.replace("consensus-lab", f"{shlex.quote(sys.executable)} -m consensus_lab")]
    return subprocess.run(words, capture_output=True, text=True, timeout=60, check=False)


@pytest.mark.long
@pytest.mark.skipif(not Path("/dev/full").exists(), reason="macOS has no /dev/full")
def test_a_disk_that_is_full_ends_in_a_sentence() -> None:
    shown = shell("consensus-lab run two-phase-commit/commits > /dev/full")
    assert (shown.returncode, shown.stderr) == (1, "consensus-lab: standard output: No space left on device\n")


@pytest.mark.long
def test_without_standard_output_the_work_is_still_done() -> None:
    for command, code in (("run two-phase-commit/commits", 0), ("play", 2), ("scenarios", 0)):
        shown = shell(f"consensus-lab {command} >&-")
        assert (shown.returncode, shown.stdout) == (code, "")
        assert "Traceback" not in shown.stderr


@pytest.mark.long
@pytest.mark.parametrize("command", ["run two-phase-commit/commits", "scenarios", "lint --help"])
def test_a_closed_pipe_ends_the_command_without_an_error(command: str) -> None:
    """The shell says 141 of whoever died of a closed pipe, as `git log` does."""
    shown = shell(f"{{ consensus-lab {command}; echo $? >&2; }} | :")
    assert shown.stderr == "141\n"


@pytest.mark.long
def test_a_port_that_is_in_use_is_named_before_the_screen_is_served() -> None:
    pytest.importorskip("textual_serve")
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        shown = invoke("play", "--web", "--port", str(port))
    assert (shown.exit_code, shown.stdout) == (2, "")
    assert f"port {port} cannot be used: " in shown.stderr
    assert "choose another one with --port" in shown.stderr
