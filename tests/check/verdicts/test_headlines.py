"""Every built-in invariant and promise says what went wrong in one short sentence, before it names its rule."""

import ast
import re
from pathlib import Path

import pytest

import consensus_lab
from consensus_lab.board.deck import Deck
from consensus_lab.board.scenes.alarm import alarm_of
from consensus_lab.check.fuzz.report import investigate
from consensus_lab.grading.findings import plain_reason
from consensus_lab.kernel import invariant
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import translated
from consensus_lab.presentation.facts import told, with_articles
from consensus_lab.protocols import ping
from consensus_lab.protocols.two_phase_commit.teaching.words.captions import of_results
from consensus_lab.sim import World
from tests.check.verdicts.refuters import REFUTERS
from tests.check.verdicts.test_every_claim import BY_NAME, each, end_of, fuzzed
from tests.language.sentences.english import LESSONS

MOST_WORDS = 15
OF_NO_NODE = {"Agreement", "P2", "Validity", "OneCommandPerBallot", "ONCE", "Durable", "OneLeads"}
"""Their headlines may be about values alone: what is chosen, booked or missing."""


@pytest.mark.long
@each(REFUTERS)
def test_the_headline_is_short_and_comes_before_the_rule(refuter):
    violation = fuzzed(str(refuter)).error.violation
    headline, claim = violation.headline, violation.invariant
    assert len(headline.split()) <= MOST_WORDS, headline
    assert not re.search(r"[a-z]{3}=|\w\(\w+\(|\{|; |\. ", headline), f"it reads like code, or like a list: {headline}"
    assert claim.name in OF_NO_NODE or {*re.findall(r"\w+", headline)} & {*refuter.cast.addresses}
    assert str(violation) == f"{headline}. This violates {claim.name} ({claim.sentence})."
    heading = investigate(refuter.cast, fuzzed(str(refuter)), shrinks=False).heading
    assert heading.partition("This violates ")[2] == f"{claim}."
    for shown in end_of(refuter).violations():
        assert alarm_of(end_of(refuter), (), False).startswith(f"✗ {with_articles(shown.headline)}. This violates")


@pytest.mark.long
def test_a_headline_is_translated_also_when_it_comes_from_a_trace():
    violations = [fuzzed(str(refuter)).error.violation for refuter in REFUTERS]
    english = [str(violation) for violation in violations]
    with speaking("zh"):
        assert [translated(text) for text in english] == [violation.in_words for violation in violations]
        untold = [it.headline for it in violations if re.search(r"\b(the|but|and|has|in|is|for|of)\b", it.headline)]
    assert untold == []


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("multi-paxos-Memory", "s1 has promised ballot 9.s1 on disk, but ballot 1.s1 in memory"),
        ("two-phase-commit-AC2", "p1 decided Abort(T1), then wrote a yes vote, and decided Commit(T1)"),
        ("three-phase-commit-AC2", "p1 decided Commit(T1) and later Abort(T1)"),
        ("election-HIGHEST", "n1 leads, but n2 has an equally recent log and a higher id"),
    ],
)
def test_a_headline_says_what_lies_between_the_two_things_that_it_compares(name, said):
    assert fuzzed(name).error.violation.witness == said


@pytest.mark.long
def test_a_decision_that_the_state_contradicts_is_told_with_that_state():
    end = end_of(BY_NAME["three-phase-commit-AC3"])
    assert told(of_results(World.of(end.cast), end)) == (
        'p1 reports "commit", but has aborted. p1 does not release the lock.'
    )


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("three-phase-commit-AC2", 'now decides "abort", after "commit". p1 does not release the lock.'),
        ("two-phase-commit-LOCKS", "does not release the lock"),
        ("ping-ONCE", "A duplicate of the Request message from the caller reaches the server. The server books A1 a"),
        ("voting-Agreement", "Now more than one value is chosen: blue and red."),
    ],
)
def test_the_caption_below_a_headline_says_what_led_to_it(name, said):
    cast = BY_NAME[name].cast
    deck = Deck(World.of(cast), list(investigate(cast, fuzzed(name)).story.trace))
    assert said in deck.sentence(deck.last)


def test_a_users_invariant_may_name_its_failure():
    world = World.of(ping.cast())
    named = invariant("FULL", "no seat is left", failure="Empty seat")
    plain = invariant("FULL", "no seat is left")
    assert (
        str(named(lambda _: "A1 is free").refute(world))
        == "Empty seat: A1 is free. This violates FULL (no seat is left)."
    )
    assert str(plain(lambda _: "A1 is free.").refute(world)) == "A1 is free. This violates FULL (no seat is left)."
    for mistaken in (lambda _: 1 / 0, lambda _: False):
        assert "Empty seat" not in str(named(mistaken).refute(world))


def reasons_of_promises():
    """What the promises give to `require`, `fail` and `Broken`, also by way of `tr` or a variable."""
    package = Path(consensus_lab.__file__).parent
    files = [*package.glob("grading/**/*.py"), *package.glob("**/teaching/exercises/**/*.py")]
    files += LESSONS.glob("*/test_exercise.py")
    for nodes in (list(ast.walk(ast.parse(path.read_text(encoding="utf-8")))) for path in files):
        named = [
            (it.targets[0].id, it.value) for it in nodes if isinstance(it, ast.Assign) and hasattr(it.targets[0], "id")
        ]
        for call in (it for it in nodes if isinstance(it, ast.Call)):
            place = {"require": 1, "fail": 0, "Broken": 0}.get(getattr(call.func, "attr", getattr(call.func, "id", "")))
            for said in call.args[place : place + 1] if place is not None else ():
                said = said.args[0] if isinstance(said, ast.Call) and said.args else said
                texts = [value for name, value in named if name == getattr(said, "id", "")] or [said]
                yield from (it.value for it in texts if isinstance(it, ast.Constant) and isinstance(it.value, str))


@pytest.mark.long
def test_the_reason_of_every_promise_begins_with_a_short_sentence():
    headlines = [re.split(r"(?<=[.?])[ {]", reason)[0] for reason in reasons_of_promises()]
    assert len(headlines) > 250
    assert [headline for headline in headlines if len(headline.split()) > MOST_WORDS + 1] == []


@pytest.mark.parametrize(
    ("claim", "reason"),
    [
        ("it returned 1. No tick ends then.", "Buckets.round_up returned 1. No tick ends then."),
        ("its tree is empty.", "Buckets.round_up's tree is empty."),
        ("the receiver reads 3.", "The receiver reads 3."),
        ("c1 waits.", "c1 waits."),
    ],
)
def test_a_reason_that_comes_first_names_its_subject(claim, reason):
    assert plain_reason(claim, "Buckets.round_up") == reason
