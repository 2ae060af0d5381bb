"""Adversary exercises: who learns picks every step, within a bound; what does it earns points, the shortest most."""

import re
from collections.abc import Callable

import pytest

from consensus_lab.check import explore
from consensus_lab.check.claims import Always, Quiescent
from consensus_lab.check.liveness import everyone_decides
from consensus_lab.grading.authoring.wrong_answers import WRONG_SCHEDULES
from consensus_lab.grading.exercise_checks import NotWritten, Refuted
from consensus_lab.grading.schedules import LEAST, Adversary, Game, Played, played
from consensus_lab.protocols.election.teaching.exercises.games import election_games
from consensus_lab.protocols.paxos.teaching.exercises.games import PAXOS
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.protocols.two_phase_commit.invariants import agreement
from consensus_lab.protocols.two_phase_commit.teaching.exercises.games import TWO_PHASE_COMMIT
from consensus_lab.protocols.two_phase_commit.teaching.wrong_variants import CommitsAtTheFirstYes
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, play

pytestmark = pytest.mark.usefixtures("traces")

SPLIT = Game("split", explore(cast(2, coordinator=CommitsAtTheFirstYes), timeouts=1), Always((agreement,)))
BLOCK = Game("block", explore(cast(1), crashes=1), Quiescent((everyone_decides(cast(1)),)))


class Says(Adversary):
    def __init__(self, text: str) -> None:
        self.text = text

    def schedule(self, game: Game) -> str:
        return self.text


def refused(text: str, game: Game = SPLIT) -> str:
    with pytest.raises(Refuted) as error:
        played(Says(text), game)
    return str(error.value)


class WithoutProcesses:
    """A world in which no claim may look at a process."""

    def __init__(self, world: World) -> None:
        self.world = world

    def __getattr__(self, name: str) -> object:
        assert name != "processes", "this claim reads a process"
        return getattr(self.world, name)

    def derive(self, summary: Callable[..., object], *about: object) -> object:
        return summary(self, *about)


@pytest.mark.parametrize("game", PAXOS, ids=lambda game: game.name)
def test_the_games_of_paxos_claim_something_of_journals_and_decisions_only(game: Game) -> None:
    """Their search relies on it."""
    for step in play(World.of(game.exploration.cast), Seeded(1)):
        for claim in game.claim.invariants:
            assert claim.refute(WithoutProcesses(step.world)) == claim.refute(step.world)  # type: ignore[arg-type]


@pytest.mark.parametrize("game", [SPLIT, BLOCK], ids=lambda game: game.name)
def test_the_reference_searches_and_finds_a_shortest_schedule(game: Game) -> None:
    found = played(Adversary(), game)
    assert found.steps == found.shortest > 0
    assert (found.share, found.remark) == (1.0, "")


def test_a_schedule_may_contain_message_names_and_comments() -> None:
    short = [line.partition("(")[0] for line in SPLIT.shortest]
    assert played(Says("# first\n\n" + "  # why not\n".join(short)), SPLIT).share == 1.0


def test_a_longer_schedule_earns_less_but_never_nothing() -> None:
    longer = ["submit coordinator Begin", "deliver coordinator -> p2 VoteRequest", "sync p2"]
    rest = ["deliver coordinator -> p1 VoteRequest", "sync p1", "deliver p1 -> coordinator Yes", "sync coordinator"]
    game = Game(
        "early", explore(cast(3, coordinator=CommitsAtTheFirstYes), timeouts=1), Always(cast(3).invariants[2:3])
    )
    found = played(Says("\n".join([*longer, *rest])), game)
    assert 0 < found.share < 1
    assert found.remark == f"It takes {found.steps} steps, but {found.shortest} would be enough."
    assert Played(1_000, 1).share == LEAST


def test_steps_after_the_violation_do_not_count() -> None:
    assert played(Says("\n".join([*SPLIT.shortest, "sync nobody at all"])), SPLIT).remark == ""


def test_an_award_is_points_and_a_remark() -> None:
    told: dict[str, object] = {}
    Played(12, 9).award(told.__setitem__, 2)
    assert told == {"earned": 1.5, "remark": "It takes 12 steps, but 9 would be enough."}


def test_an_impossible_line_is_reported_with_the_possible_ones() -> None:
    said = refused("submit coordinator Begin\nsync p1")
    assert said.startswith("cannot sync p1: it has written nothing that is not durable yet. Possible here: ")
    assert "Says.schedule fails at 'sync p1' (" in said
    assert "In the schedule for 'split', these steps were played:\n     1  The coordinator receives Begin" in said


def test_a_failure_names_the_line_of_the_file_or_else_counts_the_choices() -> None:
    class Writes(Adversary):
        def schedule(self, game: Game) -> str:
            return """
                # The first line is fine.
                submit coordinator Begin

                sync p2  # This one is not.
            """

    line = Writes.schedule.__code__.co_firstlineno + 5
    with pytest.raises(Refuted, match=rf"Writes\.schedule fails at 'sync p2' \(test_schedules\.py, line {line}\)\."):
        played(Writes(), SPLIT)
    assert "fails at 'sync p1' (choice 2 of the schedule)." in refused("submit coordinator Begin\nsync p1")
    assert "fails at 'sync p1' (" in refused("sync p1")


def test_a_lost_election_says_who_has_settled() -> None:
    old_log, no_quorum = election_games()
    votes = "deliver n2 -> n1 Notification\n" + "deliver n1 -> n2 Notification\n" * 2
    assert "No server has become the leader yet." in refused(votes, old_log)
    assert "No server has settled on a leader yet." in refused(votes, no_quorum)
    assert "n2 has become the leader, but" in refused(votes + "fire n2 FinalizeWait", old_log)
    assert "settled on a leader (n2) has seen a quorum" in refused(votes + "fire n2 FinalizeWait", no_quorum)


def test_an_invalid_line_is_reported_with_the_correct_form() -> None:
    assert refused("make it so").startswith("cannot read 'make it so': a choice begins with one of crash, cut, ")


@pytest.mark.parametrize(
    ("line", "says"),
    [
        ("crash p1", "cannot crash p1: it is not allowed here (no faults; 1 timeout; "),
        (
            "fire p1 RequestOverdue\nfire p2 RequestOverdue",
            "cannot fire p2 RequestOverdue(T1): no more than 1 of them is",
        ),
        ("pause p1", "cannot pause p1: it is not allowed here"),
    ],
)
def test_the_bound_is_the_rule_of_the_game(line: str, says: str) -> None:
    assert refused(line).startswith(says)


def test_a_schedule_that_is_too_short_is_reported_with_the_claim_that_still_holds() -> None:
    assert refused("submit coordinator Begin").startswith("You have not won: one of your steps must violate AC1 (")
    soon = refused("\n".join(BLOCK.shortest[:-1]), BLOCK)
    assert soon.startswith("The run is not over: ")
    last_choice = f"'{BLOCK.shortest[-2]}' (choice {len(BLOCK.shortest) - 1} of the schedule)"
    assert soon.splitlines()[1] == f"  Says.schedule fails after its last choice, {last_choice}."


def test_an_unwritten_schedule_shows_its_question() -> None:
    class Asking(Adversary):
        def schedule(self, game: Game) -> str:
            raise NotImplementedError(f"how to {game.name}?")

    with pytest.raises(NotWritten, match=r"not written yet: .*Asking\.schedule asks: how to split\?"):
        played(Asking(), SPLIT)


def test_an_invalid_or_failing_answer_is_reported_in_a_sentence() -> None:
    class Forgets(Adversary):
        def schedule(self, game: Game) -> str:
            return None  # type: ignore[return-value]

    class Mistaken(Adversary):
        def schedule(self, game: Game) -> str:
            return {"another game": ""}[game.name]

    with pytest.raises(Refuted, match=r"^schedule must answer with text, not with None\n"):
        played(Forgets(), SPLIT)
    line = Mistaken.schedule.__code__.co_firstlineno + 1
    with pytest.raises(
        Refuted, match=rf"^schedule raised KeyError: 'split' \(.*test_schedules\.py, line {line}\)\. The key"
    ):
        played(Mistaken(), SPLIT)


@pytest.mark.parametrize("wrong", WRONG_SCHEDULES)
def test_wrong_answers_are_refused(wrong: type[Adversary]) -> None:
    for game in (SPLIT, BLOCK):
        with pytest.raises(Refuted):
            played(wrong(), game)


@pytest.mark.parametrize("timer", ["fire {0} DecisionOverdue\n" * times for times in range(3)])
def test_a_timer_that_only_asks_a_crashed_node_is_neither_needed_nor_counted(timer: str) -> None:
    votes = "".join(map(f"deliver coordinator -> {{0}} VoteRequest\nsync {{0}}\n{timer}\n".format, ("p1", "p2")))
    assert played(Says(f"submit coordinator Begin\ncrash coordinator\n{votes}"), TWO_PHASE_COMMIT[0]) == (6, 6)


def test_a_lost_game_is_not_compared_with_the_library() -> None:
    assert "library" not in refused("\n".join(SPLIT.shortest[:-1])).partition("Look at it")[0]


def test_an_empty_schedule_is_told_how_it_could_begin() -> None:
    assert re.search(r"you could begin with: .*submit coordinator Begin", refused(""))
