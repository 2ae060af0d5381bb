"""The text alternative of a picture. It comes from the same scene, so it says what the picture shows."""

from collections.abc import Iterator

from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import Arrow, Card, Scene, bars, words_of
from consensus_lab.board.svg.diagram import diagram_facts
from consensus_lab.board.svg.seats import guest_name
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Bytes, Chip, Diagram, Grid, Tree

SENTENCE_ENDS = (".", "?", "!", "。", "\N{FULLWIDTH QUESTION MARK}", "\N{FULLWIDTH EXCLAMATION MARK}")


def description(scene: Scene) -> str:
    """Describe a scene in sentences: first what concerns everybody, then each node, the body, and the messages."""
    statements = [scene.alarm or scene.past_alarm, scene.variant, cuts_in_words(scene), scene.event]
    for side, verdict in zip(scene.sides, scene.verdicts, strict=False):
        statements.append(_about(_listed(side), [verdict.text]))
    phases = scene.board.phases
    if phases and 0 <= phases.current < len(phases.names):
        statements.append(_about(tr("Phase"), [phases.names[phases.current], phases.meaning]))
    statements += [_node(card) for card in scene.cards]
    statements += _body(scene)
    statements += _messages(scene.arrows)
    if scene.bubble:
        statements.append(_about(guest_name(scene.bubble.speaker), [scene.bubble.text]))
    statements.append(scene.stuck)
    return " ".join(each if each.endswith(SENTENCE_ENDS) else each + tr(".") for each in statements if each)


def _listed(words: tuple[str, ...] | list[str]) -> str:
    return tr(", ").join(word for word in words if word)


def _about(subject: str, facts: list[str]) -> str:
    return tr("{speaker}: {speech}", speaker=subject, speech=_listed(facts)) if any(facts) else ""


def _chip(chip: Chip) -> str:
    """The words of a chip, with what its look says."""
    if chip.gauge is not None:
        return tr("{percent}% of its time is left", percent=round(100 * chip.gauge))
    words = words_of(chip)
    looks = {"solid": tr("{text} (filled)", text=words), "gone": tr("{text} (struck out)", text=words)}
    return looks.get(chip.look, words) if words else ""


def _node(card: Card) -> str:
    facts = [card.badge.text or card.role, card.event, *map(_chip, card.standing.facts)]
    if card.standing.tally:
        facts.append(card.standing.tally.text)
    if card.writing and not any(fact.unsaved for fact in card.standing.facts):
        facts.append(tr("writing"))
    return _about(guest_name(card.name), facts)


def _body(scene: Scene) -> Iterator[str]:
    body = scene.board.body
    if isinstance(body, Grid):
        yield from _grid(body)
    elif isinstance(body, Tree):
        for where, item in sorted(body.items.items()):
            watchers = _listed([watch.node for watch in body.watches if watch.path == where and not watch.fires])
            owner = tr("owned by {node}", node=item.owner) if item.owner else ""
            facts = [item.detail, owner, watchers and tr("watched by {nodes}", nodes=watchers)]
            yield _about(_chip(item.chip), facts) or _chip(item.chip)
    elif isinstance(body, Diagram):
        for subject, chips in diagram_facts(body):
            yield _about(subject, [_chip(chip) for chip in chips])
    elif isinstance(body, Bytes):
        yield _about(body.title, [f"{field.name} {field.value}".strip() for field in body.fields])


def _grid(grid: Grid) -> Iterator[str]:
    keys = list(grid.columns)
    yield grid.title
    for name in grid.rows:
        cells = []
        for index, _, chip in bars(grid.cells, name, keys):
            head = grid.columns[keys[index]].head.text
            cells.append(_chip(chip) and f"{head} {_chip(chip)}".strip())
        yield _about(name, cells)
    for column in grid.columns.values():
        yield _about(column.head.text, [column.tally.text if column.tally else "", column.foot.text])
    for group in grid.groups:
        yield _about(_listed(group.rows), [group.caption.text])
    yield grid.limit.text if grid.limit else ""


def _messages(arrows: tuple[Arrow, ...]) -> Iterator[str]:
    """One statement for all messages of a sender that look alike and have the same fate."""
    fates = {
        "arrived": tr("arrived"),
        "refused": tr("rejected"),
        "lost": tr("lost"),
        "flying": tr("in flight"),
        "held": tr("stuck at the cut"),
    }
    receivers: dict[tuple[str, str, str], list[str]] = {}
    for arrow in arrows:
        receivers.setdefault((arrow.sender, arrow.name, arrow.fate), []).append(guest_name(arrow.to))
    for (sender, name, fate), names in receivers.items():
        message = tr(
            "{name} from {sender} to {receivers}", name=name, sender=guest_name(sender), receivers=_listed(names)
        )
        yield _about(message, [fates[fate]])
