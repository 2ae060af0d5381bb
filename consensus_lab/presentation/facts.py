"""The sentences of a round, built from facts: who did what to whom.

A sentence that is written for a whole round easily says of all nodes what only one has done: "a1 and a3 promise, and
report red". So a protocol describes one step at a time, and the function `told` joins the facts. It names several nodes
in one sentence only if it was given that very fact for every combination of them.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable
from itertools import permutations
from typing import Any, NamedTuple

from consensus_lab.kernel.context import Effect, Send
from consensus_lab.kernel.invariant import Decision, View
from consensus_lab.kernel.message import Address
from consensus_lab.language.sentences import tr

DETAIL, USUAL, RESULT = range(3)
"""The weights of facts. When a round has more to say than fits, the lightest are left out first."""
ROOM = 146
"""The default limit for the length of a round's text. It fits on two lines of 78 columns, wherever the words break."""
ROW = 78
"""The limit for the length of a headline, which is one row of a small terminal."""
PARTS = ("senders", "who", "what")
"""The placeholders whose values can be joined into lists, such as "a1 and a2"."""
SENDERS, WHO, WHAT = range(3)
"""The indexes of these placeholders in `Fact.parts`."""
SUBJECT = re.compile(r"\{(senders|who)\} (?!的)")
"""The placeholder that is the subject of a sentence. In Chinese, a name before 的 is a possessive instead."""
BARE_COORDINATOR = re.compile(
    r"(?:^|(?<=: )|(?<=of )|(?<=from )|(?<=but |yet |and )|(?<=[^ -~] )|(?<=[^ -~]))coordinator\b"
)
"""The name "coordinator" where it lacks an article: at the start of a clause, after "of" or "from", or in Chinese."""
GAP_IN_CHINESE = re.compile(r"(?<=[。！？]) |(?<=[\u4e00-\u9fff）]) (?=[\u4e00-\u9fff“])")
"""A blank after a Chinese sentence or between Chinese words, where none belongs."""
SECOND_CLAUSE = re.compile(r", (and|but|so|which|whose|for|as) |\. |，")
"""A sign that a text has more than one clause."""
SENTENCE_END = re.compile(r"(?<=[.!?])(?= [^ ])|(?<=[。！？])(?=[^”）])")
"""The place between two sentences."""
LOOSE_CLAUSE = re.compile(r", (?:and|so) |; |，(?:并|所以|于是)|；")
"""The beginning of a clause that only adds something, so that the sentence is still true without it."""


class Fact(NamedTuple):
    """An English sentence about one step, with its values. Make one with `fact`."""

    words: str  # the sentence with its placeholders
    parts: tuple[str, ...]  # a value for each placeholder in PARTS; empty if the sentence does not have it
    values: tuple[tuple[str, str], ...]  # the names and values of all other placeholders
    weight: int  # DETAIL, USUAL or RESULT; if a caption lacks room, the lowest weight is dropped first


def fact(words: str, weight: int = USUAL, /, **values: object) -> Fact:
    """Make a fact from a sentence with placeholders, such as ``fact("{who} {who:votes|vote} yes.", who="p1")``.

    ``{senders}`` and ``{who}`` are one node each, and ``{what}`` is one thing, such as a slot. `told` may merge equal
    facts about several nodes into "p1 and p2 vote yes.", so give each verb in the singular and the plural.
    """
    used_values = {name: str(value) for name, value in values.items() if f"{{{name}}}" in words}
    parts = tuple(used_values.get(name, "") for name in PARTS)
    other_values = tuple((name, text) for name, text in used_values.items() if name not in PARTS)
    return Fact(words, parts, other_values, weight)


class Arrival(NamedTuple):
    """One step: a message, timer or request has reached the node `to`, and changed its process from `old` to `new`."""

    sender: Address
    to: Address
    message: Any
    refusal: str  # why the receiver refused the message; empty if it did not
    effects: tuple[Effect, ...]  # all that the rule asked for, including what still waits for the disk
    old: Any  # the receiver's process before the step; its class depends on the protocol
    new: Any  # the same process after the step
    before: View  # the beginning of the round
    after: View  # its end

    def fact(self, words: str, weight: int = USUAL, /, **values: object) -> Fact:
        """Make a fact about this step. By default, ``{senders}`` is the sender and ``{who}`` the receiver."""
        return fact(words, weight, **{"senders": self.sender, "who": self.to, **values})

    def sends(self, *kinds: type) -> list[Send]:
        """The messages of these kinds that the step has sent."""
        return [effect for effect in self.effects if isinstance(effect, Send) and isinstance(effect.message, kinds)]


class Names(tuple[Address, ...]):
    """Nodes in a sentence. ``{who}`` is "p1 and p2", and ``{who:votes|vote}`` the verb for one or for several."""

    def __format__(self, verbs: str) -> str:
        if verbs:
            one, _, several = verbs.partition("|")
            return one if len(self) == 1 else several
        if len(self) < 2:
            return "".join(self)
        return tr("{some} and {last}", some=tr(", ").join(self[:-1]), last=self[-1])

    def __str__(self) -> str:
        return format(self)


class Delivery(NamedTuple):
    """A message that has arrived. A timer comes from its own node, and a request from ``client``."""

    sender: Address
    to: Address
    message: Any
    refusal: str = ""  # why the receiver refused it


class Event(NamedTuple):
    """A round, for a protocol's ``say(event)``, which returns its sentence, or None for the general one.

    `message` is the first that has arrived; `senders` and `receivers` are those of all of its class. `deliveries` has
    all that the round shows, and `before` and `after` are the states around it.
    """

    message: Any
    senders: Names
    receivers: Names
    deliveries: tuple[Delivery, ...]
    before: View
    after: View
    phase: str = ""  # the name of the phase, if the round is one
    steps: tuple[Arrival, ...] = ()  # the deliveries again, each with what it did to its receiver

    @property
    def messages(self) -> list[Any]:
        """All messages of the round that are of the class of `message`."""
        return [delivery.message for delivery in self.deliveries if type(delivery.message) is type(self.message)]

    @property
    def decisions(self) -> list[Decision]:
        """The decisions that are new in this round."""
        return list(self.after.decisions)[len(self.before.decisions) :]

    def tr(self, sentence: str, /, **values: object) -> str:
        """Like `tr`. Unless they are given, ``{senders}`` are the senders of the round and ``{who}`` its receivers."""
        return tr(sentence, **{"senders": self.senders, "who": self.receivers, **values})


class Wording(NamedTuple):
    """The functions with which a protocol words its own captions. Its module for the board defines them as ``WORDING``.

    `of_step` describes one arrival. `of_results` compares the states before and after a round. A decision belongs there
    and not in `of_step`, because it may wait for the disk, and then comes in a later round or never.
    """

    of_step: Callable[[Arrival], Iterable[Fact]] | None = None
    of_results: Callable[[View, View], Iterable[Fact]] | None = None
    of_record: Callable[[Any], str | None] | None = None  # "the vote for red"
    tells_fields: bool = False  # whether captions say which fields a user's node has changed, as the board can't
    # The nodes whose clients still wait for an answer. With this, a branch says when such a client is left alone.
    waiting_clients: Callable[[View], Iterable[Address]] | None = None
    of_answer: Callable[[Address, Any], Iterable[Fact]] | None = None  # on a branch: what a node has told its client

    def say(self, event: Event) -> str | None:
        """The sentences for a round in this wording alone, for a user's ``say`` that builds on a protocol's."""
        facts: list[Fact] = []
        if self.of_step:
            for step in event.steps:
                facts += self.of_step(step)
        if self.of_results:
            facts += self.of_results(event.before, event.after)
        return told(facts) or None  # `told` merges the facts into sentences


def new_decisions(before: View, after: View) -> list[Decision]:
    """The decisions that were made between two states."""
    if len(before.decisions) == len(after.decisions):
        return []
    # The two states may order the decisions of different nodes differently, so we skip the old ones node by node.
    left_to_skip = Counter(node for node, _ in before.decisions)
    new = []
    for decision in after.decisions:
        if left_to_skip[decision.node] > 0:
            left_to_skip[decision.node] -= 1
        else:
            new.append(decision)
    return new


def called(node: Address) -> str:
    """A node in a sentence. A name that is a common noun needs its article."""
    nouns = {
        "coordinator": tr("the coordinator"),
        "server": tr("the server"),
        "caller": tr("the caller"),
        "store": tr("the store"),
        "left": tr("the left node"),
        "right": tr("the right node"),
    }
    return nouns.get(node, node)


def with_articles(text: str) -> str:
    """A finished text, such as the witness of a violation, with "the coordinator" for "coordinator".

    In Chinese that name becomes a Chinese word, so the blanks around it are removed, too.
    """
    text = BARE_COORDINATOR.sub(lambda name: called(name[0]), text)
    return GAP_IN_CHINESE.sub("", text)


# -- joining facts into sentences --------------------------------------------------------------------------------------

_Row = list[tuple[str, ...]]
"""A list of names for each of the PARTS. It stands for the facts with every combination of these names.

For example, ``[("p1",), ("a1", "a2"), ("Prepare",)]`` stands for two facts, and becomes the sentence "a1 and a2 receive
Prepare from p1."
"""


class _Sentence(NamedTuple):
    subject: str  # the nodes with which the text begins; empty if it begins otherwise
    text: str
    weight: int


def told(facts: Iterable[Fact], room: int = ROOM) -> str:
    """Write facts as sentences, in their order, in at most `room` columns.

    Facts that differ only in their nodes share a sentence: "p1 crashes." and "p2 crashes." become "p1 and p2 crash." If
    the text is too long, we drop the sentences with the lowest weight until the rest fits. The first sentence always
    stays.
    """
    sentences = _sentences(facts)
    while len(sentences) > 1 and _width(_paragraph(sentences)) > room:
        # Drop the lightest sentence. Searching backward finds the last of several that are equally light.
        candidates = reversed(range(1, len(sentences)))
        lightest = min(candidates, key=lambda index: sentences[index].weight)
        del sentences[lightest]
    return _paragraph(sentences)


def headline_of(facts: Iterable[Fact]) -> str:
    """Write the heaviest of these facts, in their order, in one ROW if possible. Of equal ones we prefer the first."""
    sentences = _sentences(facts)
    by_importance = sorted(range(len(sentences)), key=lambda index: -sentences[index].weight)
    if not by_importance:
        return ""
    # The most important sentence stays even if it is too long, or a trifle that happens to fit would replace it.
    chosen = by_importance[:1]
    for index in by_importance[1:]:
        candidate = sorted([*chosen, index])
        is_detail = sentences[index].weight == DETAIL
        if not is_detail and fits_a_row(_paragraph([sentences[position] for position in candidate])):
            chosen = candidate
    text = _paragraph([sentences[position] for position in chosen])
    return _without_loose_clauses(first_sentences(text))


def fits_a_row(text: str) -> bool:
    return _width(text) <= ROW


def first_sentences(text: str) -> str:
    """As many whole sentences from the beginning of a text as fit one ROW, but at least one."""
    kept, *others = SENTENCE_END.split(text)
    for sentence in others:
        if not fits_a_row(kept + sentence):
            break
        kept += sentence
    return kept


def _without_loose_clauses(sentence: str) -> str:
    """Drop as few clauses from the end of a sentence as it takes to fit one ROW. If that is not enough, drop none."""
    if fits_a_row(sentence):
        return sentence
    full_stop = sentence[-1]
    shorter = [sentence[: clause.start()] + full_stop for clause in LOOSE_CLAUSE.finditer(sentence)]
    return max(filter(fits_a_row, shorter), key=len, default=sentence)


def _sentences(facts: Iterable[Fact]) -> list[_Sentence]:
    """A sentence for each group of facts that differ only in their nodes, in the order of the facts."""
    parts_by_template: dict[Fact, list[tuple[str, ...]]] = {}
    for distinct_fact in dict.fromkeys(facts):
        template = distinct_fact._replace(parts=())
        parts_by_template.setdefault(template, []).append(distinct_fact.parts)

    sentences = []
    for template, all_parts in parts_by_template.items():
        sentences += [_sentence(template, row) for row in _rows(template, all_parts)]
    return sentences


def _width(text: str) -> int:
    """The columns of a text, if every character from the Chinese blocks of Unicode onward takes two."""
    return sum(2 if character > "\u2e7f" else 1 for character in text)


def _rows(template: Fact, all_parts: list[tuple[str, ...]]) -> list[_Row]:
    """Merge the facts that share a sentence template into rows. Each row becomes one sentence.

    `all_parts` has a triple (sender, receiver, thing) for each fact, and a row has a list in each of the three places.
    So ("p1", "a1", "Prepare") and ("p1", "a2", "Prepare") become the row ``[("p1",), ("a1", "a2"), ("Prepare",)]``.
    """
    # A broadcast also reaches its own sender. That is worth a mention only if nothing passes between different nodes.
    between_nodes = [parts for parts in all_parts if parts[SENDERS] != parts[WHO]]
    all_parts = between_nodes or all_parts
    # "Each other" and "itself" replace whichever of the two placeholders comes later in the sentence.
    later_part = WHO if template.words.find("{who}") > template.words.find("{senders}") else SENDERS

    senders = _in_natural_order(dict.fromkeys(parts[SENDERS] for parts in all_parts))
    what = all_parts[0][WHAT]
    # If every sender has sent the same thing to every other sender, one row says that they sent it to each other.
    from_all_to_all = {(sender, receiver, what) for sender, receiver in permutations(senders, 2)}
    if set(all_parts) == from_all_to_all:
        mutual_row: _Row = [senders, senders, (what,)]
        mutual_row[later_part] = (tr("each other"),)
        return [mutual_row]

    # Otherwise begin with one row for each fact, and merge the rows.
    rows: list[_Row] = [[(sender,), (who,), (thing,)] for sender, who, thing in all_parts]
    for part in (WHAT, WHO, SENDERS):
        rows = _merge_rows(rows, part)
    for row in rows:
        if row[SENDERS] == row[WHO]:
            row[later_part] = (tr("itself"),)
    return rows


def _merge_rows(rows: list[_Row], part: int) -> list[_Row]:
    """Merge the rows that differ only at the index `part`, which is SENDERS, WHO or WHAT.

    We merge along one index at a time. Otherwise "p1 to a1" and "p2 to a2" would become "p1 and p2 to a1 and a2", which
    also claims "p1 to a2".
    """
    names_by_other_parts: dict[tuple[tuple[str, ...], ...], list[str]] = {}
    for row in rows:
        other_parts = (*row[:part], *row[part + 1 :])
        names_by_other_parts.setdefault(other_parts, []).extend(row[part])

    merged_rows = []
    for other_parts, names in names_by_other_parts.items():
        merged_row = list(other_parts)
        merged_row.insert(part, _in_natural_order(names))
        merged_rows.append(merged_row)
    return merged_rows


def _in_natural_order(names: Iterable[str]) -> tuple[str, ...]:
    """Sort names by their last words, with a9 before a10. Words without a number come first."""

    def sort_key(name: str) -> tuple[bool, str]:
        last_word = name.rpartition(" ")[2]
        zero_padded, number_count = re.subn(r"\d+", lambda number: number[0].zfill(20), last_word)
        return number_count > 0, zero_padded

    return tuple(sorted(names, key=sort_key))


def _sentence(template: Fact, row: _Row) -> _Sentence:
    """Fill a template with the names of a row, in the reader's language."""
    names = {
        "senders": Names(map(called, row[SENDERS])),
        "who": Names(map(called, row[WHO])),
        "what": Names(row[WHAT]),
    }
    text = tr(template.words, **names, **dict(template.values))
    # Only a sentence that begins with its nodes, both in English and in the translation, has a known subject.
    subject = ""
    if SUBJECT.match(template.words):
        placeholder = SUBJECT.match(tr(template.words))
        if placeholder:
            subject = str(names[placeholder[1]])
    return _Sentence(subject, text, template.weight)


def _paragraph(sentences: list[_Sentence]) -> str:
    """Join sentences into one text.

    Two simple sentences in a row with the same subject become one: "a1 promises." and "a1 reports red." become "a1
    promises, and reports red."
    """
    texts: list[str] = []
    joinable_subject = ""  # the subject of the last sentence, if that sentence can take another clause
    for subject, text, _ in sentences:
        predicate = text.removeprefix(subject)
        is_simple = not SECOND_CLAUSE.search(predicate)
        if subject and subject == joinable_subject and is_simple:
            without_full_stop = texts[-1][:-1]
            texts[-1] = tr("{first}, and {second}", first=without_full_stop, second=predicate.lstrip())
            joinable_subject = ""  # two clauses are enough for one sentence
        else:
            texts.append(re.sub("^the ", "The ", text))
            has_colon = ": " in predicate or "：" in predicate
            joinable_subject = subject if is_simple and not has_colon else ""
    return GAP_IN_CHINESE.sub("", " ".join(texts))
