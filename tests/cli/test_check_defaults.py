"""`check NAME` proves something that could have failed, explains a broken assumption, and says what to try next."""

import re
import shlex
from pathlib import Path

import pytest

from consensus_lab.check import Bound
from consensus_lab.check.assumptions import breaches
from consensus_lab.check.story import Story, play
from consensus_lab.check.suggestions import options_of
from consensus_lab.check.wrong_variants import bank
from consensus_lab.cli import check, fuzz
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import in_clauses
from consensus_lab.plugins.descriptor import Check, built_in, descriptor
from consensus_lab.protocols import multi_paxos
from consensus_lab.sim import Fire, World, WorldTrace
from tests.cli.test_commands import invoke

WITH_A_DEFAULT = [name for name, subject in built_in().items() if subject.checks]
QUORUM = "three-phase-commit with quorums"
REFUTED = {
    "two-phase-commit": "CommitsAtTheFirstYes CountsMessagesInsteadOfVoters SaysYesBeforeItWrites AbortsAlone",
    "three-phase-commit": "CommitsInTwoPhases CommitsAtTheFirstPreAck CommitsWhateverItHears AbortsAsTheCourseDoes",
    QUORUM: "CommitsWithAnyQuorum CommitsWithAMinority AbortsWithoutPreAbort ChangesSides",
    "paxos": "PromiseEveryone OwnValue KeepTheVoteSecret ForgetPromise AcceptBeforeTheDisk",
    "multi-paxos": "TakesVotesForDecisions CommitsWhatItProposes ForgetsWhatItWasTold",
    "election": "CountsVotersInsteadOfVotes BelievesTheLeaderAlone LargestNumberFirst",
    "zab": "AcceptsWithoutWriting CommitsOnOneDisk DeliversWhatItLogs",
    "raft": "VotesForAnyLog VotesTwice CommitsAlone",
    "ping": "FailsOnSilence BooksTwice AnswersBeforeTheDisk",
    "copies": "TakesSilenceForConsent ReadsTheOldValue",
}
"""Wrong variants that each default bound refutes."""
RAFTS_WRONG_RULES = Path(__file__).parents[1] / "protocols" / "raft" / "wrong_rules.py"


@pytest.fixture(autouse=True)
def in_a_new_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def default_of(name: str) -> Check:
    if name == QUORUM:
        return descriptor("three-phase-commit").fitting((("variant", "quorum"),)).checks[0]
    return descriptor(name).checks[0]


def parameter_for(protocol: str, wrong: str) -> str:
    """The parameter of a cast that puts a wrong variant into it."""
    if wrong == "VotesForAnyLog":
        return "variant=votes-for-any-log"
    if protocol == "raft":
        return f"server={RAFTS_WRONG_RULES}:{wrong}"
    (mutant,) = (mutant for mutant in bank(protocol) if mutant.name == wrong)
    return f"{mutant.role}={mutant.kind.__module__}:{wrong}"


def suggested_in(output: str) -> list[list[str]]:
    """The arguments of each `check` or `fuzz` command that a report prints."""
    return [shlex.split(arguments) for arguments in re.findall(r"consensus-lab ((?:check|fuzz) .*)", output)]


def test_every_subject_of_the_course_has_a_default():
    assert list(built_in()) == WITH_A_DEFAULT


@pytest.mark.parametrize("name", WITH_A_DEFAULT)
def test_every_search_of_a_descriptor_has_valid_options(name: str):
    assert len(descriptor(name).checks) > 1  # the default, and something to try next
    for search in descriptor(name).checks:
        command = {"check": check.command, "fuzz": fuzz.command}[search.command]
        assert command.make_context(search.command, [name, *options_of(search)]).params["target"] == name


@pytest.mark.soak(
    in_ci=["ping", "copies", "transactions"], covering="three introductory subjects; the next tests search larger ones"
)
@pytest.mark.parametrize("name", WITH_A_DEFAULT)
def test_the_plain_command_proves_the_protocol_and_says_within_which_bound(name: str):
    done = invoke("check", name)
    assert done.exit_code == 0, done.output
    assert done.output.startswith("No options were given")
    searches = descriptor(name).checks
    assert suggested_in(done.output) == [[search.command, name, *options_of(search)] for search in searches]


@pytest.mark.long
@pytest.mark.parametrize(
    ("arguments", "caveat"),
    [
        ("replicated-commit --cast servers=1,clients=1 --timeouts 0", "with one server in each group, neither"),
        ("replicated-commit --cast servers=1,clients=1 --timeouts 0", "AGREEMENT had no two servers to compare"),
        ("three-phase-commit --cast variant=quorum --timeouts 0", "NONBLOCKING is not claimed"),
    ],
)
def test_a_proof_says_what_it_does_not_show_for_its_cast(arguments: str, caveat: str):
    done = invoke("check", *arguments.split())
    assert done.exit_code == 0, done.output
    assert f"weak:     {caveat}" in done.output


@pytest.mark.soak_only(ci_runs="test_the_plain_command_proves_the_protocol_and_says_within_which_bound")
def test_quorums_are_proved_within_the_bound_of_the_chapter():
    options = options_of(default_of(QUORUM))
    for folder in ("pages", "zh"):
        chapter = Path(__file__).parents[2] / "site" / folder / "three-phase-commit.md"
        text = chapter.read_text("utf-8").replace("\\\n    ", "")  # The command is continued on a second line.
        assert f"consensus-lab check three-phase-commit {' '.join(options)}\n" in text
    done = invoke("check", "three-phase-commit", *options)
    assert done.exit_code == 0, done.output


@pytest.mark.soak(
    in_ci=[
        "ping-FailsOnSilence",
        "copies-TakesSilenceForConsent",
        "two-phase-commit-CommitsAtTheFirstYes",
        "three-phase-commit-CommitsInTwoPhases",
        "three-phase-commit with quorums-CommitsWithAnyQuorum",
        "paxos-PromiseEveryone",
        "multi-paxos-TakesVotesForDecisions",
        "election-CountsVotersInsteadOfVotes",
        "raft-VotesForAnyLog",
    ],
    covering="each protocol but ZAB, whose mistakes show only late in a run",
)
@pytest.mark.parametrize(("name", "wrong"), [(name, wrong) for name in REFUTED for wrong in REFUTED[name].split()])
def test_the_default_bound_refutes_wrong_variants(name: str, wrong: str):
    default = default_of(name)
    protocol = name.split()[0]
    parameters = f"{default.cast},{parameter_for(protocol, wrong)}"
    done = invoke("check", protocol, "--cast", parameters, *default.options.split())
    assert done.exit_code == 1, done.output
    assert "This violates" in done.output
    assert "The protocol assumes" not in done.output  # the bound keeps the protocol's assumptions


@pytest.mark.parametrize("options", ["--crashes 0", "--states 5000", "--cast seat=A1"])
def test_any_option_turns_the_default_off(options: str):
    done = invoke("check", "ping", *options.split())
    assert "No options were given" not in done.output
    assert "bound:    no faults" in done.output


def test_a_bound_with_several_kinds_of_faults_is_translated():
    with speaking("zh"):
        line = in_clauses("  bound:    2 crashes, 1 loss, 1 duplicate; 2 timeouts")
    assert not re.search("[a-z]", line), line


def test_a_story_has_no_default():
    assert "bound:    no faults" in invoke("check", "ping/booked-once").output


@pytest.mark.long
@pytest.mark.parametrize(
    ("arguments", "assumption", "step"),
    [
        ("three-phase-commit --timeouts 1", "no timer fires while a message or a disk write is still in", "fires"),
        ("three-phase-commit --timers late --losses 1", "no message is lost", "lost"),
        ("three-phase-commit --timers late --cuts 1", "no link is cut", "no longer reach"),
        ("ping --crashes 1 --wipes 1", "a disk keeps its records", "disk"),
        ("clocks --network bag", "a connection delivers each message once, and in order", "receives"),
    ],
)
def test_a_broken_assumption_is_named_first_with_its_step_and_a_search_that_keeps_it(arguments, assumption, step):
    done = invoke("check", *arguments.split())
    assert done.exit_code == 1
    first_line = done.output.splitlines()[0]
    assert first_line.startswith(f"The protocol assumes that {assumption}")
    number = first_line.partition(". Step ")[2].split()[0]
    (told,) = (line for line in done.output.splitlines() if line.strip().startswith(f"{number}. "))
    assert step in told
    (keeping,) = suggested_in(done.output)
    assert invoke(*keeping).exit_code == 0


@pytest.mark.parametrize(("reads", "is_broken"), [("lease", True), ("index", False)])
def test_a_timer_that_overtakes_an_earlier_one_breaks_only_the_assumption_of_leases(reads: str, is_broken: bool):
    cast = multi_paxos.cast(reads=reads)
    world = World.of(cast)
    choices = []
    for _ in range(5):  # Only the timers of s3 fire, so the others become overdue.
        choices.append(next(move for move in world.moves() if isinstance(move, Fire) and move.node == "s3"))
        world = world.take(choices[-1])
    story = Story(cast, WorldTrace(play(cast, choices)), ending="")
    assumptions = [breach.assumption for breach in breaches(story, Bound())]
    assert any("clocks are accurate" in assumption for assumption in assumptions) == is_broken


def test_a_bug_within_the_assumptions_blames_none():
    wrong = parameter_for("two-phase-commit", "AbortsAlone")
    done = invoke("check", "two-phase-commit", "--cast", wrong, "--timeouts", "1")
    assert done.exit_code == 1
    assert "assumes" not in done.output


@pytest.mark.parametrize(
    "arguments",
    [
        "two-phase-commit --crashes 2",
        "two-phase-commit/ack-lost --losses 1",
        "two-phase-commit --order depth",
        "two-phase-commit --order walks --seed 2",
        "two-phase-commit --eventually decided",
    ],
)
def test_an_inconclusive_search_suggests_the_same_one_with_a_higher_limit(
    arguments: str, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("consensus_lab.check.engine.memory.machine_memory", lambda: None)
    done = invoke("check", *arguments.split(), "--states", "100")
    assert done.exit_code == 3
    assert suggested_in(done.output)[0] == ["check", *arguments.split(), "--states", "500"]
    assert "--steps" not in done.output


def test_the_suggested_default_keeps_the_users_rules_but_not_the_size_of_the_cast():
    done = invoke("check", "three-phase-commit", "--cast", "variant=course,participants=5", "--states", "50")
    expected = "check three-phase-commit --cast participants=3,variant=course --crashes 1 --timers late"
    assert suggested_in(done.output)[-1] == [*expected.split(), "--states", "4000000"]
