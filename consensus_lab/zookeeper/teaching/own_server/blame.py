"""Decides which of a learner's rules a run may credit or blame, in the terminal and on the site."""

from collections.abc import Container, Iterable, Sequence
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules, WrittenRule


class Mishap(NamedTuple):
    """Something that has gone wrong in a visit, for its last page."""

    words: str  # a phrase such as "a lost update"
    suspects: Sequence[WrittenRule]


def whose(rule: str, own: OwnRules) -> str:
    """The name of a rule for a sentence, with its author. Without parentheses, `before` would read as a word."""
    if rule in own.written:
        return tr("your rule `{rule}`", rule=f"{rule}()")
    return tr("the library's rule `{rule}`", rule=f"{rule}()")


def suspects_among(rules: Iterable[WrittenRule], called: Container[str], guard: str = "") -> list[WrittenRule]:
    """The rules to look at after a harm, the likeliest first. A rule that has not been called is never among them.

    `guard` is the rule that is meant to prevent this harm. If it has passed its tests, the others are likelier.
    """
    candidates = [rule for rule in rules if rule.name in called]
    doubtful = [rule for rule in candidates if rule.verdict != "passed"]
    doubtful.sort(key=lambda rule: rule.verdict != "failed")
    guards = [rule for rule in candidates if rule.name == guard]
    if guards and (guards[0] in doubtful or not doubtful):
        return guards
    return doubtful


def names_of(rules: Iterable[WrittenRule]) -> str:
    return tr(", ").join(rule.name for rule in rules)


def with_suspects(sentence: str, suspects: Sequence[WrittenRule]) -> str:
    """Add the advice to look at those of the suspects that have not passed their tests."""
    doubtful = [rule for rule in suspects if rule.verdict != "passed"]
    if not doubtful:
        return sentence
    advice = "{sentence} Look first at your rules that have not passed their tests: {rules}."
    return tr(advice, sentence=sentence, rules=names_of(doubtful))


def has_known_flaw(rule: str, own: OwnRules) -> bool:
    """Whether the tests have found a mistake in the learner's version of this rule. No page may then praise it."""
    written = own.written.get(rule)
    return written is not None and written.verdict == "failed"


def caveats(rule: str, own: OwnRules) -> list[str]:
    """The notes for a page on which this rule has done right, so that it doesn't contradict the rule's verdict."""
    if not has_known_flaw(rule, own):
        return []
    return [tr("Your rule {rule} did no harm here, but it has failed its tests.", rule=f"{rule}()")]


def disclaimer(rules: Iterable[WrittenRule], most_names: int = 4) -> str:
    """The sentence for the end of a run, about the rules that have not passed. Empty if all have."""
    doubtful = [rule for rule in rules if rule.verdict != "passed"]
    doubtful.sort(key=lambda rule: rule.verdict != "failed")
    if not doubtful:
        return ""
    sentence = "This visit does not vouch for your rules that have not passed their tests: {rules}."
    return tr(sentence, rules=_first_names(doubtful, most_names))


def _first_names(rules: Sequence[WrittenRule], most_names: int) -> str:
    names = [rule.name for rule in rules[:most_names]]
    if len(rules) > most_names:
        names.append(tr("and {count} more", count=len(rules) - most_names))
    return tr(", ").join(names)


def summary_of(mishaps: Iterable[Mishap]) -> str:
    """A sentence that lists what has gone wrong, each with its likeliest cause. Empty if nothing has."""
    entries = []
    for words, suspects in mishaps:
        if len(suspects) == 1:
            entries.append(tr("{harm} (see {rule})", harm=words, rule=suspects[0].name))
        else:
            entries.append(words)
    return tr("What went wrong: {harms}.", harms=tr("; ").join(entries)) if entries else ""
