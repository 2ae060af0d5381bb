"""A rules card says what the code does: its lines name the rules, and no rule is forgotten."""

import re
from dataclasses import replace

import pytest

from consensus_lab.board import rules_card as cards
from consensus_lab.board.rules_card import card_file, card_html, rules_card
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.descriptor import built_in, descriptor
from consensus_lab.protocols.three_phase_commit.quorum import QuorumCoordinator, QuorumParticipant

WITH_CARDS = [name for name in built_in() if card_file(name)]
each_card = pytest.mark.parametrize("name", WITH_CARDS)
NAMED = re.compile(r"(?:(\w+)\.)?(\w+)(?:\((\w+)\))?")


def flaws(name, text):
    """A rule is written `method(Message)`, with its class in front if two have it. A bare name is a step of a rule."""

    def listed(key):
        return " ".join(re.findall(rf"^{key}: (.*)", text, re.MULTILINE)).split()

    classes = list(map(descriptor(name).code, listed("classes")))
    rules = {(each.__name__, rule.method, rule.kind.__name__) for each in classes for rule in each.RULES}
    lines = [line.split("|") for line in text.splitlines() if line.startswith("- ") and line.count("|") == 2]
    left = set(rules)
    for when, words in [*((line[0], line[2].split()) for line in lines), ("", listed("beyond"))]:
        handled = set()
        for word in words:
            owner, method, kind = NAMED.fullmatch(word).groups()
            found = {rule for rule in rules if rule == (owner or rule[0], method, kind)}
            if not (len(found) == 1 if kind else any(hasattr(each, method) for each in classes)):
                yield f"{word} is not one rule"
            left, handled = left - found, handled | {kind}
        for kind in set(re.findall(r"`(\w+)", when)) & {rule[2] for rule in rules} - handled:
            if not re.search(rf"miss\w* an? `{kind}", when):
                yield f"no rule of its line handles {kind}"
    yield from (
        f"{owner}.{method}({kind}) is neither on the card nor beyond it" for owner, method, kind in sorted(left)
    )
    yield from ["it names no classes"] * (not classes)


@each_card
def test_the_lines_of_a_card_and_the_rules_of_the_code_match(name):
    assert list(flaws(name, card_file(name).read_text("utf-8"))) == []


@pytest.mark.parametrize(
    ("right", "wrong", "flaw"),
    [
        ("count_vote(Yes)", "count_vote(No)", "count_vote(No) is not one rule"),
        ("- The first `Begin`", "- The first `Ack`", "no rule of its line handles Ack"),
        (" inquire(Recovered)", "", "Participant.inquire(Recovered) is neither on the card nor beyond it"),
        (" conclude", " decide", "decide is not one rule"),
    ],
)
def test_a_card_that_has_left_the_code_is_noticed(right, wrong, flaw):
    assert flaw in flaws("two-phase-commit", card_file("two-phase-commit").read_text("utf-8").replace(right, wrong))


def test_the_card_for_quorums_has_every_rule_that_the_variant_adds_or_replaces():
    text = card_file("three-phase-commit", "quorum").read_text("utf-8")
    inherited = [
        f"{role.__name__}.{rule.method}({rule.kind.__name__})"
        for role in (QuorumCoordinator, QuorumParticipant)
        for rule in role.RULES
        if rule.method not in vars(role)
    ]
    assert list(flaws("three-phase-commit", f"{text}beyond: {' '.join(inherited)}")) == []
    assert 'id="rules-card-quorum"' in card_html("three-phase-commit", "quorum")


@pytest.mark.parametrize(("name", "variant"), [*((name, "") for name in WITH_CARDS), ("three-phase-commit", "quorum")])
def test_both_languages_have_the_same_lines_with_the_same_names(name, variant):
    def names():
        _, parts = rules_card(name, variant)
        return [[set(re.findall(r"`.+?`", " ".join(row))) for row in part.rows] for part in parts]

    english = names()
    with speaking("zh"):
        assert (card_file(name, variant).suffixes, names()) == ([".zh", ".txt"], english)


def test_the_card_of_another_package_stays_text_and_its_mistakes_have_a_line(tmp_path, monkeypatch):
    monkeypatch.setattr(cards, "descriptor", lambda name: replace(descriptor(name), folder=tmp_path))
    (tmp_path / "card.txt").write_text("title: <b>\r\npart A\r\n  - `<i>` ｜ *x* | secret(Rule)\r\n", "utf-16")
    html = card_html("mine")
    assert "<th><code>&lt;i&gt;</code></th> <td><em>x</em></td>" in html
    assert [words for words in ("<b>", "secret") if words in html] == []
    (tmp_path / "card.txt").write_text("part A\n- only one cell", "utf-8")
    with pytest.raises(BadInput, match="line 2: this line must read '- WHEN"):
        rules_card("mine")
