"""No report about a built-in protocol shows its messages as Python writes them, and all views use the same words."""

import re
from contextlib import suppress

import pytest
from click.testing import CliRunner

from consensus_lab.check.fuzz.counterexample import LINES, Counterexample
from consensus_lab.check.wrong_variants import bank
from consensus_lab.cli import main
from consensus_lab.kernel import message
from consensus_lab.kernel.display import message_text
from consensus_lab.language.catalogue import speaking
from consensus_lab.narrator.events import happening
from consensus_lab.narrator.runs import RunNarration
from consensus_lab.narrator.steps import sentence
from consensus_lab.narrator.values import written
from consensus_lab.plugins.catalogue import protocol, words_of
from consensus_lab.protocols.paxos.messages import Accept, Ballot, Promise
from consensus_lab.protocols.zab import messages as zab
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.scenarios.script import ScriptError, TextScript, read_beats
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Impossible, Sync, World
from consensus_lab.sim.pickers import Seeded
from consensus_lab.sim.reading import read_choice
from tests.board.test_after_faults import free
from tests.check.wrong_variants.banks import protocols_with_bank
from tests.narrator.readers import raw_values, told_in_every_way

WRONG = {f"{name}-{mutant.name}": (name, mutant) for name in protocols_with_bank() for mutant in bank(name)}
TXN = zab.Txn(zab.Zxid(1, 1), 2, 1, zab.Total(1))
PEER = "from consensus_lab.protocols.zab.peer import Peer\n\n\nclass Mine(Peer):\n    def may_commit(self, *given):\n"


@message
class Vote:
    term: int
    granted: bool


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (TXN, "Txn(1.1)"),
        (zab.PROPOSAL(TXN), "PROPOSAL(1.1)"),
        (zab.ACKEPOCH(zab.ZERO, 3), "ACKEPOCH(zxid=0.0, current_epoch=3)"),
        (Promise(Ballot(2, "p1"), Accept(Ballot(1, "p2"), "red")), "Promise(ballot=2.p1, accepted=Accept(1.p2, red))"),
        (Vote(2, True), "Vote(term=2, granted=True)"),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_a_value_is_written_for_a_reader(value, text):
    assert written(value) == text
    assert not raw_values(text)


def test_the_write_of_a_real_server_is_quoted_so_that_no_message_seems_to_do_it():
    assert message_text(zab.Response(2, 1, TXN.zxid, "creates /pizza")) == 'Response "creates /pizza"'
    assert message_text(zab.WriteRequest(2, 1, zab.Ask("creates /pizza"))) == 'WriteRequest "creates /pizza"'


@pytest.mark.soak(
    in_ci=[
        "ping-BooksTwice",
        "copies-ReadsTheOldValue",
        "two-phase-commit-AbortsAfterACrash",
        "three-phase-commit-ChangesSides",
        "paxos-ForgetAccepted",
        "multi-paxos-TakesTheLowestVote",
        "multi-paxos-LeavesTheTableOut",
        "election-LongestLogFirst",
        "zab-CutsOnlyItsMemory",
        "zab-MixesTheSnapshotIn",
    ],
    covering="each protocol, with the recovery and the snapshots of both logs",
)
@pytest.mark.parametrize("name", WRONG)
def test_the_run_that_refutes_a_wrong_answer_shows_no_python(name):
    mutant = WRONG[name][1]
    cast = protocol(WRONG[name][0]).cast(**{**mutant.cast, mutant.role: mutant.kind})
    stage = Stage(cast, Seeded(1), words_of(cast))
    with suppress(ScriptError):
        TextScript(name, "", cast, beats=read_beats(mutant.script)).perform(stage)
    witnesses = {str(violation) for step in stage.trace for violation in step.world.violations()}
    report = Counterexample(cast, stage.trace, "", "").lines(LINES)
    assert not raw_values(*witnesses, *report, *told_in_every_way(World.of(cast), stage.trace))


@pytest.mark.soak(in_ci=["violation-fuzz", "error-check"], covering="both commands, and both kinds of failure")
@pytest.mark.parametrize("command", ["check --timers late", "fuzz"], ids=["check", "fuzz"])
@pytest.mark.parametrize(
    ("body", "words"),
    [("return True", "Txn 1.1 was delivered"), ("raise KeyError", "KeyError")],
    ids=["violation", "error"],
)
def test_the_commands_show_none_either(command, body, words, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_text(f"{PEER}        {body}\n", encoding="utf-8")
    result = CliRunner().invoke(main, [*command.split(), "mine.py:Mine"])
    assert result.exit_code == 1, result.output
    assert words in " ".join(result.output.split())
    assert not raw_values(result.output)


def with_a_proposal_in_flight():
    trace = load_scenario("zab/normal").perform().trace
    return next(step.world for step in trace if any("PROPOSAL" in str(move) for move in step.world.moves()))


@pytest.mark.long
def test_what_is_possible_instead_can_be_read_and_typed():
    world = with_a_proposal_in_flight()
    with pytest.raises(Impossible) as refused:
        read_choice("recover n1", world)
    offers = str(refused.value).partition("Possible here: ")[2].split("; ")
    assert "deliver n3 -> n1 PROPOSAL # PROPOSAL 1.1" in offers
    assert not raw_values(*offers)
    assert [read_choice(offer.partition(" #")[0], world) for offer in offers] == [*world.moves()]


@pytest.mark.long
def test_messages_of_one_name_are_offered_in_full_with_words_beside():
    world = free("paxos", 1).world(1)
    world = world.take(next(move for move in world.moves() if move.verb == "fire"))
    world = world.take(Sync("p1"))
    said = str(Impossible("it", "no", world.moves()))
    assert "deliver p1 -> a1 Prepare(Ballot(2, p1)) # Prepare 2.p1;" in said


@pytest.mark.long
@pytest.mark.parametrize(
    ("old", "new"), [("deliver n3 -> n1 PROPOSAL", "deliver n2 -> n1 PROPOSAL"), ("force", "append")]
)
def test_a_replay_that_differs_shows_no_python(old, new, tmp_path):
    lines = load_scenario("zab/normal").perform().text().splitlines()
    at = next(at for at, line in enumerate(lines) if old in line and "PROPOSAL(Txn" in line)
    lines[at] = lines[at].replace(old, new)
    (tmp_path / "run.trace").write_text("\n".join(lines), encoding="utf-8")
    result = CliRunner().invoke(main, ["replay", str(tmp_path / "run.trace")])
    assert result.exit_code == 1
    assert f"line {at + 1}" in result.output
    assert not raw_values(result.output)


@pytest.mark.long
def test_nor_does_a_run_on_tcp():
    result = CliRunner().invoke(main, ["run", "multi-paxos/normal", "--on", "tcp"])
    assert result.exit_code == 0, result.output
    assert not raw_values(result.output)


@pytest.mark.parametrize("fault", ["crash p1", "pause p1", "cut p1 -> p2", "partition p2 | coordinator p1"])
def test_board_step_and_report_have_the_same_words_for_a_fault(fault):
    deck = free("two-phase-commit", 1, fault)
    for language in ("en", "zh"):
        with speaking(language):
            words = happening(deck.steps[-1].choice)
            assert words in sentence(deck.steps[-1])
            assert words in RunNarration(deck.start, deck.steps).lines()[-1].text
            assert words in free("two-phase-commit", 1, fault).sentence(deck.last)
    assert not re.search("[a-z]{2}", words)
