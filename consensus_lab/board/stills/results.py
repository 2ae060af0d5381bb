"""Gives the result of a round a row in a sequence diagram, on the lane of the node that acts: "a1 votes for red".

The words are those of the round's caption, so a protocol needs no code for them. A caption is usually made of facts,
which name the node that acts. If an author or a protocol has written it as a whole, we look for the sentences that
begin with the names of nodes. Either way, we leave out what an arrow or a mark says already.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from consensus_lab.board.deck import Deck
from consensus_lab.board.overlap import has_most_of, terms_of
from consensus_lab.board.stills.event_rows import is_crash
from consensus_lab.board.stills.events import RESULT, StillEvent
from consensus_lab.board.text import width_of
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.rounds import FINISHED
from consensus_lab.presentation.facts import DETAIL, SENDERS, SENTENCE_END, USUAL, WHO, Fact, called, told
from consensus_lab.sim import Crash, Deliver, Fire, Submit, Sync
from consensus_lab.sim.faults import Recover

MOST_RESULTS = 2
LONGEST = 76
"""A longer statement would take more than two rows of a small window."""
WHO_ACTS = re.compile(r"(Now )?\{who\} ")
"""The beginning of a fact whose subject is the node `who`."""
CONJUNCTION = r"(?:^Then |^Now |, (?:and |so |but )|^然后|^随后|^现在|，(?:所以|于是|但|而)?) ?"
"""What may stand before a node's name that begins a statement of its own."""
AND = r"(?:, | and |、| ?和 ?)"
"""What stands between the names in a list."""
ALSO = "also too 也"
"""Words that only link a statement to an earlier one."""
AFTERTHOUGHT = re.compile(r", (?:which|because|although|so) |: |，(?:因为|尽管|所以|于是)|：")
"""The beginning of a clause without which a statement is still true."""


class Statement(NamedTuple):
    """What a caption says that some nodes do."""

    nodes: tuple[Address, ...]
    text: str
    weight: int = USUAL


def results_of(deck: Deck, at: int, drawn: Sequence[StillEvent]) -> list[StillEvent]:
    """The marks for the results of a round that its `drawn` events don't tell."""
    if at == 0 or deck.is_burst(at):
        return []
    if deck.rounds[at].sentence:
        statements = _statements_in(translated(deck.rounds[at].sentence), deck.start.cast.addresses)
        late = [event for event in drawn if event.sent_in is not None and event.fate != "lost"]
        news = [each for each in statements if not (_repeats_rows(each, drawn) or _is_about_an_arrow(each, late))]
        news = [each for each in news if not _spans_several_phases(each, drawn)]
    else:
        statements = _statements_of(deck.caption(at).facts, deck.start.cast.addresses, drawn)
        news = [each for each in statements if not _has_mark(each, drawn)]

    marks = []
    for statement in sorted(news, key=lambda each: each.weight):
        step = _last_act(deck, at, statement.nodes)
        text = _shortened(statement.text)
        # An author may speak of any moment of the round, and this one already has its own result.
        has_outcome = any(mark.kind == "decision" and mark.step == step for mark in _marks_of(statement, drawn))
        if step and not has_outcome and width_of(text) <= LONGEST and not _has_lost_a_node(statement, step, drawn):
            marks.append(StillEvent("value", step, "", text, text, name=RESULT, among=statement.nodes))
    chosen = marks[-MOST_RESULTS:]
    # An author's second statement may build on the first, so it can stand neither above that one nor alone.
    is_in_order = all(one.step <= other.step for one, other in pairwise(chosen))
    return chosen if is_in_order or not deck.rounds[at].sentence else []


def with_results(events: Sequence[StillEvent], results: Sequence[StillEvent]) -> list[StillEvent]:
    """Each result comes last in its step, but before what follows from it for a whole column, such as "chosen".

    A column may be complete before the last of its nodes has acted. Its mark then waits for their result. If it can't,
    because something else happens in between, that mark alone tells the result.
    """
    merged = list(events)
    for result in results:
        columns = [event for event in merged if event.name == "column" and _may_follow_from(event, result)]
        first_step = min((column.step for column in columns), default=result.step)
        between = [event for event in merged if first_step < event.last_step <= result.step and event not in columns]
        if first_step == result.step or all(event.to in result.among for event in between):
            others = [event for event in merged if event not in columns]
            merged = [*others, result, *(column._replace(step=result.step) for column in columns)]
    return merged


def _may_follow_from(column: StillEvent, result: StillEvent) -> bool:
    shares_a_node = not set(column.among).isdisjoint(result.among)
    return column.step == result.step or (column.step < result.step and shares_a_node)


def _statements_of(facts: Sequence[Fact], nodes: Sequence[Address], drawn: Sequence[StillEvent]) -> Iterator[Statement]:
    """What these facts say of single nodes. A fact about a sender and a receiver has an arrow instead."""
    actors: dict[Fact, list[Address]] = {}  # by what they do
    for item in dict.fromkeys(facts):
        if item.words == FINISHED:
            statements = _statements_in(told([item]), nodes)
            yield from (each for each in statements if not _is_about_an_arrow(each, drawn))
        elif WHO_ACTS.match(item.words) and item.weight > DETAIL and not item.parts[SENDERS]:
            actors.setdefault(_with_actor(item, ""), []).append(item.parts[WHO])
    for deed, doers in actors.items():
        yield Statement(tuple(doers), told(_with_actor(deed, node) for node in doers), deed.weight)


def _with_actor(item: Fact, node: Address) -> Fact:
    senders, _, what = item.parts
    return item._replace(parts=(senders, node, what))


def _statements_in(text: str, nodes: Sequence[Address]) -> Iterator[Statement]:
    """The parts of a finished text that begin with the names of nodes. Each lasts until the next, or a full stop."""
    nodes_by_name = {called(node).lower(): node for node in nodes}
    name = rf"(?:{'|'.join(map(re.escape, nodes_by_name))})(?![a-z\d])"
    # An atomic group, so that "n1 and n2's logs" does not pass as a statement about n1.
    subject = rf"(?>{name}(?:{AND}{name})*)(?!'s| ?的)"
    beginning = re.compile(rf"(?:^|{CONJUNCTION})(?P<subject>{subject})", re.IGNORECASE)
    for sentence in map(str.strip, SENTENCE_END.split(text)):
        matches = list(beginning.finditer(sentence))
        ends = [*(match.start() for match in matches), len(sentence)][1:]
        for match, end in zip(matches, ends, strict=True):
            names = re.findall(name, match["subject"].lower())
            yield Statement(tuple(nodes_by_name[each] for each in names), sentence[match.start("subject") : end])


def _is_about_an_arrow(statement: Statement, drawn: Sequence[StillEvent]) -> bool:
    """Whether its nodes have sent a message that ends in this round, perhaps long after they have done so."""
    return any(event.lane in statement.nodes and event.to not in ("", event.lane) for event in drawn)


def _spans_several_phases(statement: Statement, drawn: Sequence[StillEvent]) -> bool:
    """Whether its nodes send several kinds of messages. An author then sums up a stretch that has no single place."""
    sent = [event for event in drawn if event.kind == "message" and event.lane in statement.nodes]
    return len({type(event.value) for event in sent}) > 1


def _marks_of(statement: Statement, drawn: Sequence[StillEvent]) -> list[StillEvent]:
    return [event for event in drawn if event.lane in statement.nodes and not event.to]


def _tells(statement: Statement, mark: StillEvent) -> bool:
    return terms_of(mark.text) <= terms_of(statement.text)


def _has_mark(statement: Statement, drawn: Sequence[StillEvent]) -> bool:
    """Whether its nodes have an outcome, which is their result, or another mark for what it says."""
    return any(mark.kind == "decision" or _tells(statement, mark) for mark in _marks_of(statement, drawn))


def _repeats_rows(statement: Statement, drawn: Sequence[StillEvent]) -> bool:
    """Whether the rows of its nodes have most of its words, or it only retells their crash or their outcome."""
    names = " ".join(map(called, statement.nodes))
    terms = terms_of(statement.text) - terms_of(f"{names} {ALSO}")
    marks = _marks_of(statement, drawn)
    if any(map(is_crash, marks)) and any(terms_of(word) <= terms for word in (tr("crash"), tr("down"))):
        return True
    if any(mark.kind == "decision" for mark in marks) and all(_tells(statement, mark) for mark in marks):
        return True
    own = [event for event in drawn if not set(statement.nodes).isdisjoint([event.lane, *event.among])]
    words_of_rows = terms_of(" ".join(f"{event.text} {event.to}" for event in own))
    return has_most_of(terms, words_of_rows)


def _last_act(deck: Deck, at: int, nodes: Sequence[Address]) -> int:
    """The step in which the last of these nodes has done its part of a round, or else has crashed.

    It is 0 if one of them does nothing. The caption then speaks of something that this node has done earlier.
    """
    choices = {index + 1: deck.steps[index].choice for index in deck.rounds[at].numbers}
    last_steps = []
    for node in nodes:
        own = {step: choice for step, choice in choices.items() if choice.actor == node}
        acts = [step for step, choice in own.items() if isinstance(choice, Deliver | Fire | Submit | Sync | Recover)]
        crashes = [step for step, choice in own.items() if isinstance(choice, Crash)]
        last_steps.append(max(acts or crashes, default=0))
    return max(last_steps) if all(last_steps) else 0


def _has_lost_a_node(statement: Statement, step: int, drawn: Sequence[StillEvent]) -> bool:
    """Whether one of several nodes has crashed before the last has acted, so that they can't share a row."""
    crashes = [event for event in drawn if is_crash(event) and event.lane in statement.nodes]
    return len(statement.nodes) > 1 and any(crash.step < step for crash in crashes)


def _shortened(text: str) -> str:
    """A statement without its full stop. If it is too long, it also loses its last clauses."""
    text = text.rstrip(".。")
    shorter = [text[: clause.start()] for clause in AFTERTHOUGHT.finditer(text)]
    return max((each for each in (text, *shorter) if width_of(each) <= LONGEST), key=len, default=text)
