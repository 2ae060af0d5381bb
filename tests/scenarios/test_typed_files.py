"""Scenarios, histories, fault scripts and traces as people type and save them read like clean ones."""

import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.check.linearizability.history import read as read_history
from consensus_lab.cli import main
from consensus_lab.kernel.trace import read as read_trace
from consensus_lab.scenarios.script import read_script

CLEAN = """\
title: The vote is lost
protocol: two-phase-commit
cast: participants=2

> What to notice in #1.
submit coordinator Begin
deliver coordinator -> p1 VoteRequest
sync p1
drop p1 -> coordinator Yes
run for 10 s
expect coordinator decided Abort(T1)
"""


def changed(*pairs: str) -> str:
    text = CLEAN
    for old, new in zip(pairs[::2], pairs[1::2], strict=True):
        assert old in text
        text = text.replace(old, new)
    return text


TYPED = {
    "capital letters": changed("title", "Title", "protocol:", "PROTOCOL:", "run", "Run", "expect", "EXPECT"),
    "blanks before the colon": changed("cast:", "cast :"),
    "double blanks and tabs": changed(" -> ", "  ->\t", "run for", "run   for"),
    "an empty line in the header": changed("protocol:", "\nprotocol:"),
    "no empty line after the header": changed("\n\n>", "\n>"),
    "no blank before the unit": changed("10 s", "10s"),
    "a longer unit": changed("10 s", "10 seconds"),
    "an arrow": changed("->", "→"),
    "an arrow without blanks": changed(" -> ", "→"),
    "a dash before the sign": changed("->", "–>"),
    "full-width signs": changed("title:", "title：", "participants=", "participants＝", "(T1)", "（T1）", "> ", "＞ "),
    "the keys - and > in a Chinese input method": changed(" -> ", " -》 ", "> What", "》 What"),
    "a long dash before that sign": changed("->", "——》"),
    "wide blanks": changed("sync p1", "sync\u3000p1", "drop p1", "drop\u00a0p1"),
    "remarks": changed(
        "sync p1", "sync p1  # now", "participants=2", "participants=2 # three nodes", "title", "# x\ntitle"
    ),
    "an invisible sign": changed("submit", "\u200bsubmit"),
}


@pytest.mark.parametrize("how", TYPED)
def test_a_scenario_as_people_type_it_is_the_clean_one(how: str) -> None:
    clean, typed = read_script(CLEAN, "story.txt"), read_script(TYPED[how], "story.txt")
    assert (typed.title, typed.cast.parameters) == (clean.title, clean.cast.parameters)
    parsed, meant = ([beat.text.replace("->", " -> ").split() for beat in each.beats] for each in (typed, clean))
    assert [step for step in parsed if step[0] != "run"] == [step for step in meant if step[0] != "run"]


def test_nothing_is_cut_from_a_title_or_from_a_message() -> None:
    read = read_script(changed("The vote is lost", "Why server #2 must wait"), "story.txt")
    assert read.title == "Why server #2 must wait"
    quoted = read_script(changed("coordinator Begin", "coordinator Begin('a  #1 → b')  # x"), "story.txt")
    assert quoted.beats[1].text == "submit coordinator Begin('a  #1 → b')"


@pytest.mark.parametrize(
    ("typed", "read"),
    [
        ("ask Who waits? | *nobody | server #1 | server #2", "ask Who waits? | *nobody | server #1 | server #2"),
        ("Ask  Who waits?\t| *p1 | p2  # easy", "ask Who waits? | *p1 | p2"),
        ("ask　谁在等，为什么？｜＊p1｜p2、p3", "ask 谁在等，为什么？|*p1|p2、p3"),
    ],
)
def test_a_question_keeps_its_words_and_signs(typed: str, read: str) -> None:
    assert read_script(changed("sync p1", typed), "story.txt").beats[3].text == read


@pytest.mark.parametrize(
    ("typed", "title"), [("Server # 2 waits", "Server # 2 waits"), ("Wait # why", "Wait"), ("Wait  # 2 do", "Wait")]
)
def test_a_number_sign_in_a_title_is_told_from_a_remark(typed: str, title: str) -> None:
    assert read_script(changed("The vote is lost", typed), "story.txt").title == title


def invoke(*arguments: object) -> Result:
    return CliRunner().invoke(main, list(map(str, arguments)))


ENCODINGS = ("utf-8", "utf-8-sig", "utf-16", "utf-32")


@pytest.mark.parametrize("encoding", ENCODINGS)
@pytest.mark.parametrize("ends", ["\n", "\r\n", "\r"])
def test_a_file_may_be_saved_with_any_marked_encoding_and_line_ends(tmp_path: Path, encoding: str, ends: str) -> None:
    file = tmp_path / "STORY.TXT"
    file.write_bytes(CLEAN.replace("\n", ends).encode(encoding))
    shown = invoke("run", file, "-q")
    assert shown.exit_code == 0, shown.output


def test_another_encoding_is_named_as_the_cause(tmp_path: Path) -> None:
    file = tmp_path / "story.txt"
    file.write_bytes(changed("What", "Qué").encode("cp1252"))
    shown = invoke("run", file)
    assert shown.exit_code == 2
    assert "line 5 is not valid UTF-8; save the file with the UTF-8 encoding" in shown.output


HISTORY = """\
# mine
Consensus-lab  history 1
Model： register
initial: 0

alice  0..60   write(1)   # first
bob\t10..20  read() → 1
"""


def test_a_history_as_people_type_it_is_judged(tmp_path: Path) -> None:
    file = tmp_path / "history.txt"
    file.write_text(HISTORY, encoding="utf-8")
    shown = invoke("linearizable", file)
    assert shown.exit_code == 0, shown.output


@pytest.mark.parametrize("dots", [" .. ", "…", "……", "。。"])
def test_the_dots_between_two_moments_may_be_typed_in_other_ways(dots: str) -> None:
    clean = f"{HISTORY}carol 30..  write(2)\n"
    assert read_history(clean.replace("..", dots)) == read_history(clean)


def test_a_history_may_be_nothing_but_its_operations(tmp_path: Path) -> None:
    """As the help of the command shows them."""
    file = tmp_path / "history.txt"
    file.write_text("c1  0..10  write(1)\nc2  20..30  read() -> 1\nc3  25..75  read() -> 0\n", encoding="utf-8")
    assert "does not name its model: add --model" in invoke("linearizable", file).output
    assert invoke("linearizable", file, "--model", "register").exit_code == 1


TRACE = """\

consensus-lab trace 1
Protocol： two-phase-commit

Cast: participants=2
0.001  submit coordinator Begin
0.5 deliver coordinator → p1 VoteRequest
1   sync\tp1
"""


def test_a_trace_as_people_type_it_is_followed(tmp_path: Path) -> None:
    file = tmp_path / "mine.txt"
    file.write_text(TRACE, encoding="utf-8")
    for command in ("replay", "run"):
        shown = invoke(command, file)
        assert shown.exit_code == 0, shown.output
        assert "3    1.000  sync p1" in shown.output


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("->", "→"),
        ("(T1)", "（T1）"),
        ("sync p1", "sync  p1"),
        ("sync coordinator\n", "sync coordinator  # mine\n"),
        ("| count_vote\n", "| count_vote # mine\n"),
        ("protocol: two-phase-commit\n", "protocol: two-phase-commit  # mine\n"),
    ],
)
def test_a_recorded_trace_that_was_edited_is_the_recorded_one(tmp_path: Path, old: str, new: str) -> None:
    file = tmp_path / "a.trace"
    invoke("run", "two-phase-commit/commits", "-q", "--trace", file)
    text = file.read_text("utf-8")
    assert old in text
    recorded, edited = read_trace(text), read_trace(text.replace(old, new))
    assert (edited.header, edited.lines) == (recorded.header, recorded.lines)


def test_a_trace_keeps_the_signs_in_its_strings_and_notes() -> None:
    choice, outcome = "submit c1 Say('“a”  # →')", "say: note round #1 → done"
    (line,) = read_trace(f"consensus-lab trace 1\nprotocol: ping\n\n0.001000  {choice}  | {outcome}\n").lines
    assert (line.choice, line.outcome) == (choice, outcome)


@pytest.mark.parametrize(("kind", "command"), [("trace", "replay"), ("trace", "run"), ("history", "linearizable")])
def test_a_file_of_a_newer_version_is_refused_and_not_changed(tmp_path: Path, kind: str, command: str) -> None:
    file = tmp_path / "a.trace"
    text = f"consensus-lab {kind} 2\nprotocol: two-phase-commit\nnew: 1\n\n"
    file.write_text(text, encoding="utf-8")
    shown = invoke(command, file)
    assert shown.exit_code == 2
    assert (
        f"this {kind} has format 2, which comes from a newer consensus-lab; this version reads format 1" in shown.output
    )
    assert file.read_text("utf-8") == text


def test_the_json_of_a_newer_trace_is_refused(tmp_path: Path) -> None:
    file = tmp_path / "a.json"
    file.write_text('{"format": "consensus-lab-trace", "version": 2, "steps": []}', encoding="utf-8")
    shown = invoke("replay", file)
    assert shown.exit_code == 2
    assert "this trace has format 2, which comes from a newer consensus-lab" in shown.output


def test_a_fault_script_as_people_type_it_is_run(tmp_path: Path) -> None:
    file = tmp_path / "Faults.TXT"
    file.write_text("Title： Mine\nAsk  the leader   # once\nWait 5s\n", encoding="utf-8")
    shown = invoke("contrast", file)
    assert shown.exit_code == 0, shown.output
    assert shown.output.startswith("Mine\n")


@pytest.mark.long
def test_a_failed_write_leaves_the_old_file_whole(tmp_path: Path) -> None:
    kept = tmp_path / "kept.trace"
    old = "consensus-lab trace 1\nprotocol: ping\n"
    kept.write_text(old, encoding="utf-8")
    code = """
import resource, sys
from consensus_lab.cli import main
resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000))  # as on a disk that is full
main(["run", "two-phase-commit/commits", "-q", "--trace", sys.argv[1]])
"""
    done = subprocess.run([sys.executable, "-c", code, kept], capture_output=True, text=True, check=False)
    assert (done.returncode, "cannot write" in done.stderr) == (2, True), done.stderr
    assert kept.read_text("utf-8") == old
    assert list(tmp_path.iterdir()) == [kept]
