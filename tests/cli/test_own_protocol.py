"""A protocol from `consensus-lab new protocol` works in every command, and so do the files that they write."""

import re
import shutil
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.installation import offered
from consensus_lab.plugins.catalogue import make_cast
from consensus_lab.plugins.descriptor import course_first
from consensus_lab.scenarios.replay import load_trace
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.tui.opening import open_session
from tests.shipped_lessons import copy_lesson

FORGETFUL = """
from my_raft import Server

class Forgetful(Server):
    def vote_for(self, candidate, ctx):
        self.voted_for = candidate
"""


def invoke(*arguments: object) -> Result:
    return CliRunner().invoke(main, list(map(str, arguments)))


@pytest.fixture
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    written = invoke("new", "protocol", "My Raft")
    assert written.exit_code == 0, written.output
    (tmp_path / "my_raft" / "forgetful.py").write_text(FORGETFUL, encoding="utf-8")
    return tmp_path


GOOD = ("my_raft/my_raft.py", "my_raft/my_raft.py:Server", "my_raft/story.txt")
BAD = "my_raft/forgetful.py:Forgetful"


@pytest.mark.long
@pytest.mark.parametrize("target", GOOD)
@pytest.mark.parametrize(
    "words",
    [
        "run {}",
        "replay {}",
        "check {} --crashes 1",
        "fuzz {} --seeds 20",
        "sweep seeds {} --seeds 5 --workers 1",
        "sweep bounds {} --crashes 0-1 --workers 1",
    ],
)
def test_every_command_takes_the_file_a_class_of_it_and_a_story_beside_it(here: Path, words: str, target: str) -> None:
    shown = invoke(*words.format(target).split())
    assert shown.exit_code == 0, shown.output


def test_the_stories_beside_it_are_listed(here: Path) -> None:
    shown = invoke("scenarios", "my_raft/my_raft.py")
    assert (shown.exit_code, shown.output) == (0, "my_raft/story.txt  The vote survives a crash\n")
    (here / "my_raft" / "story.txt").unlink()
    assert "has no stories yet; 'consensus-lab run" in invoke("scenarios", "my_raft/my_raft.py").output


@pytest.mark.long
def test_lint_reads_and_runs_it(here: Path) -> None:
    shown = invoke("lint", "my_raft/my_raft.py")
    assert (shown.exit_code, shown.output) == (0, "nothing found\n")


def test_it_gets_a_row_beside_the_protocols_of_the_course(here: Path) -> None:
    shown = invoke("contrast", "nothing-fails", "my_raft/my_raft.py", BAD)
    assert shown.exit_code == 0, shown.output
    assert [line.split()[:4] for line in shown.output.splitlines()[-2:]] == [
        ["my_raft/my_raft.py", "s1,", "s2,", "s3"],
        [BAD, "s1,", "s2,", "s3"],
    ]


def test_its_stories_and_traces_are_compared_like_the_file(here: Path) -> None:
    assert invoke("run", "my_raft/story.txt", "--trace", "kept.trace").exit_code == 0
    shown = invoke("contrast", "nothing-fails", "my_raft/story.txt", "kept.trace")
    assert shown.exit_code == 0, shown.output
    rows = [line.split() for line in shown.output.splitlines()[-2:]]
    assert [row[0] for row in rows] == ["my_raft/story.txt", "kept.trace"]
    assert rows[0][1:] == rows[1][1:]


def test_an_election_without_requests_is_compared(here: Path) -> None:
    """Its leader is who was elected first. What never happens in it is said beside the table."""
    (here / "mine.py").write_text(ELECTION, encoding="utf-8")
    shown = invoke("contrast", "lost-after-one-heard", "mine.py:Mine")
    assert shown.exit_code == 0, shown.output
    row = next(line for line in shown.output.splitlines() if line.startswith("mine.py:Mine"))
    assert "nobody" not in row


ELECTION = """
from consensus_lab.protocols.election.peer import Peer

class Mine(Peer):
    pass
"""


@pytest.mark.parametrize("target", GOOD)
def test_the_screen_opens_it(here: Path, target: str) -> None:
    session = open_session(target)
    assert session.failure is None
    assert session.steps


@pytest.mark.long
def test_a_wrong_class_is_refuted_and_its_trace_opens_everywhere(here: Path) -> None:
    found = invoke("check", BAD, "--crashes", 1)
    assert found.exit_code == 1, found.output
    assert "s1 and s2 both lead. This violates ONE LEADER (no two servers lead)." in found.output
    trace = ".consensus-lab/refuted.trace"
    record, cast = load_trace(here / trace)
    assert (record.header.protocol, dict(record.header.cast)) == ("my_raft/my_raft.py", {"server": BAD})
    assert {type(process).__name__ for process in cast.processes.values()} == {"Forgetful"}
    for command in ("run", "replay"):
        again = invoke(command, trace, "-q")
        assert again.exit_code == 1, again.output
        assert "✗ s1 and s2 both lead. This violates ONE LEADER" in again.output
    assert len(open_session(trace).steps) == len(record.lines)
    assert invoke("check", trace, "--crashes", 1).exit_code == 1
    assert invoke("check", BAD, "--after", trace).exit_code == 1, "it begins with two leaders"


@pytest.mark.parametrize("option", ["--trace", "--json"])
def test_a_trace_opens_after_its_folder_was_moved(here: Path, option: str) -> None:
    assert invoke("run", "my_raft/story.txt", option, "my_raft/kept").exit_code == 0
    (here / "my_raft").rename(here / "elsewhere")
    again = invoke("replay", "elsewhere/kept")
    assert again.exit_code == 0, again.output
    assert "Another way" not in again.output


@pytest.mark.parametrize(("option", "name"), [("--json", "kept.json"), ("--trace", "kept"), ("--trace", "KEPT.TRACE")])
def test_the_screen_opens_a_trace_of_any_name(here: Path, option: str, name: str) -> None:
    assert invoke("run", "my_raft/story.txt", option, name).exit_code == 0
    assert "the stepping screen needs a terminal" in invoke("play", name).output, "and nothing else is wrong"
    session = open_session(name)
    session.end()
    assert len(session.steps) >= len(load_trace(Path(name))[0].lines) > 0


def test_a_trace_without_its_protocol_says_where_the_file_belongs(here: Path) -> None:
    assert invoke("run", "my_raft/story.txt", "--trace", "kept.trace").exit_code == 0
    (here / "my_raft").rename(here / "elsewhere")
    shown = invoke("replay", "kept.trace")
    assert shown.exit_code == 2
    assert shown.stderr == (
        "consensus-lab: kept.trace, line 2: there is no file my_raft/my_raft.py: put the file of the protocol there, "
        "or write its path in this line\n"
    )


def test_a_search_in_a_users_test_prints_the_cast(here: Path) -> None:
    """The cast says nothing of its parameters: they are those that its function was given."""
    cast = make_cast("my_raft/my_raft.py", [("servers", "5"), ("server", BAD)])
    assert cast.parameters == {"servers": 5, "server": type(cast.processes["s1"])}
    assert cast.source == str(here / "my_raft" / "my_raft.py")


def test_an_edited_file_and_its_importers_are_read_again(here: Path) -> None:
    file = here / "my_raft" / "my_raft.py"
    assert cast_of(BAD).invariants[0].sentence == "no two servers lead"
    file.write_text(file.read_text("utf-8").replace("no two servers lead", "one leads"), encoding="utf-8")
    cast = cast_of(BAD)
    assert cast.invariants[0].sentence == "one leads"
    assert invoke("check", BAD, "--crashes", 1).exit_code == 1


def test_lint_names_classes_that_it_could_not_run(here: Path) -> None:
    file = here / "alone.py"
    file.write_text(FORGETFUL.partition("class")[0].replace("from my_raft import Server", NOWHERE), encoding="utf-8")
    shown = invoke("lint", file)
    assert (shown.exit_code, shown.output.splitlines()[0]) == (
        0,
        "Alone was read, but not run: no function 'cast' uses it",
    )


NOWHERE = """
from dataclasses import dataclass
from consensus_lab.kernel import Process

@dataclass
class Alone(Process):
    count: int = 0
"""


@pytest.fixture
def offers(here: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[str], None]]:
    """Installs a package with these entry points, whose modules are in the present folder."""

    def install(entry_points: str) -> None:
        about = here / "raft_lab-1.0.dist-info"
        about.mkdir()
        (about / "METADATA").write_text("Name: raft-lab\nVersion: 1.0\n", encoding="utf-8")
        (about / "entry_points.txt").write_text(entry_points, encoding="utf-8")
        offered.cache_clear()

    monkeypatch.syspath_prepend(here)
    yield install
    offered.cache_clear()


def test_an_installed_package_offers_a_protocol_by_an_entry_point(here: Path, offers: Callable[[str], None]) -> None:
    (here / "my_raft" / "__init__.py").touch()
    offers("[consensus_lab.protocols]\nmy-raft = my_raft.my_raft\n")
    shown = invoke("run", "my-raft", "--trace", "a.trace")
    assert shown.exit_code == 0, shown.output
    assert load_trace(here / "a.trace")[0].header.protocol == "my-raft"
    assert "did you mean my-raft or raft?" in invoke("check", "my-rat").output


@pytest.fixture
def raft_lab(here: Path, offers: Callable[[str], None]) -> None:
    """The package that release 0.4.0 gave as its example, with a story and a trace from before the course had Raft."""
    (here / "raft_lab").mkdir()
    (here / "raft_lab" / "__init__.py").touch()
    for old, new in (("my_raft.py", "raft_lab/raft.py"), ("story.txt", "story.txt")):
        text = (here / "my_raft" / old).read_text(encoding="utf-8")
        (here / new).write_text(text.replace("./my_raft.py", "raft").replace("my-raft", "raft"), encoding="utf-8")
    assert invoke("run", "my_raft/my_raft.py", "--trace", "old.trace").exit_code == 0
    trace = (here / "old.trace").read_text(encoding="utf-8")
    (here / "old.trace").write_text(re.sub(r"\S*my_raft\.py\S*", "raft", trace), encoding="utf-8")
    offers("[consensus_lab.protocols]\nraft = raft_lab.raft\npaxos = raft_lab.raft\n")


@pytest.mark.soak_only(ci_runs="test_an_installed_lesson_keeps_a_name_that_the_course_took_later")
@pytest.mark.usefixtures("raft_lab")
def test_an_installed_protocol_keeps_a_name_that_the_course_took_later() -> None:
    assert type(cast_of("raft").processes["s1"]).__module__ == "raft_lab.raft"
    commands = ("run raft", "run story.txt --rounds", "replay old.trace", "check raft", "fuzz raft --seeds 20")
    for command in (*commands, "lint raft", "scenarios", "problems", "contrast nothing-fails raft"):
        shown = invoke(*command.split())
        assert shown.exit_code == 0, (command, shown.output)
        assert "is not checked: add it" not in shown.output
    assert shown.output.count("\nraft ") == 1
    assert "raft/figure-8" not in invoke("scenarios").output
    assert "17_raft" not in invoke("learn", "list").output, "its tests would run the package's protocol"


@pytest.mark.usefixtures("raft_lab")
def test_the_course_gets_its_names_back_on_request(monkeypatch: pytest.MonkeyPatch) -> None:
    with course_first():
        assert invoke("run", "raft/normal").exit_code == 0
    assert invoke("run", "raft/normal").exit_code == 2
    monkeypatch.setenv("CONSENSUS_LAB_COURSE_FIRST", "1")
    assert invoke("run", "raft/normal").exit_code == 0
    assert find_lesson("raft").name == "17_raft"


@pytest.mark.usefixtures("raft_lab")
def test_an_older_protocol_of_the_course_is_found_without_asking_the_installed_packages() -> None:
    assert invoke("run", "two-phase-commit/commits").exit_code == 0
    assert type(cast_of("paxos").processes["a1"]).__module__.startswith("consensus_lab.")
    assert offered.cache_info().misses == 0


@pytest.mark.parametrize(("folder", "name"), [("41_raft", "raft"), ("17_raft", "17_raft"), ("17_gossip", "17")])
def test_an_installed_lesson_keeps_a_name_that_the_course_took_later(
    here: Path, offers: Callable[[str], None], monkeypatch: pytest.MonkeyPatch, folder: str, name: str
) -> None:
    monkeypatch.delitem(sys.modules, "raft_lessons", raising=False)
    for each in (folder, "42_paxos"):
        copy_lesson(lessons()[0], here / "raft_lessons" / each)
    offers("[consensus_lab.lessons]\nraft = raft_lessons\n")
    assert invoke("learn", "list").output.count(f"\n{folder} ") == 1
    assert find_lesson(name).folder == here / "raft_lessons" / folder
    assert find_lesson("paxos").name == "03_paxos"
    assert invoke("learn", "start", name).exit_code == 0
    assert (here / folder / "exercise.py").is_file()


@pytest.mark.parametrize(
    ("name", "why"),
    [
        ("2pc", "only letters, digits and '-', unlike '2pc'"),
        ("queue", "'queue' is a Python keyword or module"),
        ("class", "'class' is a Python keyword or module"),
        ("my-raft", "my_raft already exists"),
        ("../up", "unlike '../up'"),
    ],
)
def test_a_name_that_cannot_be_used_is_refused(here: Path, name: str, why: str) -> None:
    shown = invoke("new", "protocol", name)
    assert (shown.exit_code, why in shown.output) == (2, True), shown.output


def test_a_protocol_with_the_name_of_one_of_the_course_keeps_its_own_board(here: Path) -> None:
    assert "'paxos' alone means the protocol of the course" in invoke("new", "protocol", "paxos").output
    mine, namesake = (invoke("run", f"{name}/story.txt", "--rounds").output for name in ("my_raft", "paxos"))
    assert namesake.split()[-200:] == mine.replace("my-raft", "paxos").replace("my_raft", "paxos").split()[-200:]


@pytest.mark.parametrize("target", ["my_raft/my_raft.py", "my_raft/my_raft.py:Server"])
def test_a_trace_does_not_name_another_file_of_the_same_name_beside_it(here: Path, target: str) -> None:
    other = here / "my_raft" / "second_try"
    other.mkdir()
    (other / "my_raft.py").write_text("raise ValueError('the other file')", encoding="utf-8")
    assert invoke("run", target, "--trace", other / "a.trace").exit_code == 0
    shutil.move(here / "my_raft", here / "moved")
    shown = invoke("replay", here / "moved" / "second_try" / "a.trace")
    assert shown.exit_code == 0, shown.output
