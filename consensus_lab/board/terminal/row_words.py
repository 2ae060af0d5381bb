"""The words that explain a row of a sequence diagram. Each row explains itself, so the diagram needs no legend."""

from collections import Counter
from collections.abc import Collection, Sequence
from typing import NamedTuple

from consensus_lab.board.legend import fate_words
from consensus_lab.board.slide import FAILURE, tone_in
from consensus_lab.board.spans import Span
from consensus_lab.board.stills.events import ARRIVES, StillEvent
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.language.sentences import tr, translated

FATE_TONES = {"refused": "amber", "lost": FAILURE, "held": FAILURE, "flying": "amber"}
KIND_TONES = {
    **dict.fromkeys(("down", "fault", "cut", "violation"), FAILURE),
    **dict.fromkeys(("span", "timeout"), "amber"),
    "write": "blue",
}


class Row(NamedTuple):
    """One event, or several equal ones."""

    events: Sequence[StillEvent]
    is_current: bool = False  # it belongs to the round in sight
    is_pale: bool = False
    date: str = ""  # for a whole still: says that its messages have left long before they ended
    client: str = ""  # the letter of the client that it concerns, if the run has several
    margin: int = 0  # the columns at the right that its words leave free if they can, for the name of a phase

    @property
    def is_final(self) -> bool:
        """Whether it is an outcome that nothing can change, such as a decision."""
        event = self.events[0]
        return event.kind == "decision" and any(chip.look == "solid" for chip in event.chips)

    @property
    def plain_tone(self) -> str:
        return "grey" if self.is_pale else "ink"

    @property
    def tone(self) -> str:
        """The color of its arrow or mark, and of the first of its words."""
        event = self.events[0]
        if event.kind in ("down", "cut") and not event.on:
            return "green"
        if event.is_unseen or (self.is_pale and event.fate in ("flying", "held")):
            return "grey"  # It must not distract from the round.
        if event.kind != "value" and event.chips and event.chips[0].tone not in ("ink", "grey"):
            return tone_in(event.chips[0])
        return KIND_TONES.get(event.kind, self.plain_tone)


def wordings_of(row: Row, lanes: Sequence[Address], crashed: Collection[Address]) -> list[list[Span]]:
    """The ways to word a row, from the fullest to the shortest. Each is a list of phrases.

    `crashed` has the nodes that are down at this row. A long row drops its date first, and then the names of its
    nodes, which the arrow shows anyway.
    """
    event = row.events[0]
    notes = "".join(f" ({each.note})" for each in row.events if each.note) + _count_of_repeats(row)
    if not event.to:
        sentence = _sentence(row, lanes) + notes
        return [[Span(sentence, row.tone, bold=row.is_current or row.is_final, filled=row.is_final)]]

    is_bright = row.is_current and not (event.is_delayed or event.is_unseen)
    message = Span(event.text + notes, row.tone, bold=is_bright)
    is_news = is_bright or event.fate in ("lost", "refused")
    route, brief_route = (Span(text, row.plain_tone) for text in _routes(row, lanes))
    fate = _fate_of(event)._replace(bold=is_news)
    if event.sent_in is not None:
        return _wordings_of_end(row, lanes, message, fate)
    wordings = [[message, route, fate], [message, brief_route, fate]]
    if event.fate not in ARRIVES:  # The tail of a dashed arrow is the hardest part to see.
        wordings.append([message, _origin(row, lanes), fate])
    dates = [Span(text, "grey") for text in _dates_of_the_crashed(row, crashed)]
    if dates:
        wordings[:0] = [[*wording, date] for date in dates for wording in wordings]
    elif row.date:
        wordings.insert(0, [message, route, fate, Span(row.date, "grey")])
    if any(each.lane != each.to for each in row.events):  # or else no arrow shows where it goes
        wordings.append([message, fate])
    return [[phrase for phrase in wording if phrase.text] for wording in wordings]


def _fate_of(message: StillEvent) -> Span:
    if message.is_delayed:
        return Span(tr("delayed"), "grey")
    if message.is_unseen:
        return Span(tr("about to leave"), "grey")
    return Span(fate_words().get(message.fate, ""), FATE_TONES.get(message.fate, "grey"))


def _count_of_repeats(row: Row) -> str:
    """How often the row's event happens, if that is more than once: "×3", or "(p1 ×2)" if only some nodes repeat it."""
    has_one_sender = len({event.lane for event in row.events}) == 1
    counts = Counter((event.lane, event.to) for event in row.events)
    most = max(counts.values())
    if most == 1 or row.events[0].kind not in ("message", "timeout"):
        return ""
    if min(counts.values()) == most:
        return f" ×{most}"
    repeats = {to if has_one_sender else sender: count for (sender, to), count in counts.items() if count > 1}
    return f" ({', '.join(f'{node} ×{count}' for node, count in repeats.items())})"


def _origin(row: Row, lanes: Sequence[Address]) -> Span:
    senders = " ".join(node for node in lanes if any(event.lane == node for event in row.events))
    return Span(tr("from {senders}", senders=senders), row.plain_tone)


def _wordings_of_end(row: Row, lanes: Sequence[Address], message: Span, fate: Span) -> list[list[Span]]:
    """The mark for the end of a delayed message has no tail, so all its wordings name the sender and the round."""
    sent_in = row.events[0].sent_in
    origin = _origin(row, lanes)
    ending = fate if fate.text else Span(tr("arrives"), row.plain_tone)
    date = tr("sent in round {round}", round=sent_in) if sent_in else tr("sent earlier")
    brief_date = tr("(round {round})", round=sent_in) if sent_in else date
    dated_origin = origin._replace(text=f"{origin.text} {brief_date}")
    route, _ = _routes(row, lanes)
    wordings = [
        [message, Span(route, row.plain_tone), ending, Span(date, "grey")],
        [message, origin, ending, Span(date, "grey")],
        [message, dated_origin, ending],
    ]
    return wordings if fate.text else [*wordings, [message, dated_origin]]


def _dates_of_the_crashed(row: Row, crashed: Collection[Address]) -> list[str]:
    """A node must not seem to send while it is down. The second text is the shorter one."""
    senders = {event.lane for event in row.events}
    who = " ".join(sorted(senders.intersection(crashed)))
    if not who:
        return []
    if senders.issubset(crashed):
        return [tr("sent before the crash"), tr("sent earlier")]
    return [tr("{who} sent it before the crash", who=who), tr("{who} sent it earlier", who=who)]


def _routes(row: Row, lanes: Sequence[Address]) -> tuple[str, str]:
    """Who sends to whom; and the same without the end that all arrows of the row share."""

    def names_of(nodes: Collection[Address]) -> str:
        client = f"{tr('client')} {row.client}".strip()
        return " ".join(client if node == CLIENT else node for node in lanes if node in nodes)

    sending = {event.lane for event in row.events}
    receiving = {event.to for event in row.events}
    senders = names_of(sending)
    receivers = tr("itself") if sending == receiving else names_of(receiving)
    # With one node at each end, the shorter name stays. A client's letter is nowhere else.
    names_senders = len(sending) > 1 or (len(receiving) == 1 and len(senders) < len(receivers))
    if sending == receiving or row.client:
        names_senders = CLIENT in sending
    brief = tr("from {senders}", senders=senders) if names_senders else tr("to {receivers}", receivers=receivers)
    route = f"{senders} → {receivers}"
    if sending < receiving:
        route = tr("{sender} → {others} and itself", sender=senders, others=names_of(receiving - sending))
    elif receiving < sending:
        others = names_of(sending - receiving)
        route = tr(", ").join([f"{others} → {receivers}", f"{receivers} → {tr('itself')}"])
    return route, brief


def _sentence(row: Row, lanes: Sequence[Address]) -> str:
    """The words for a mark. An author may have replaced its usual text."""
    event = row.events[0]
    nodes = [node for node in lanes if any(each.lane == node for each in row.events)]
    text = event.text.removeprefix("✗ ") or tr("no longer {state}", state=translated(event.name))
    if not nodes:
        return text
    who = " ".join(nodes)
    if event.kind == "write" and len(nodes) == 1:
        return tr("{who} saves “{record}” to disk", who=who, record=text)
    if event.kind == "write":
        return tr("{who} save “{record}” to disk", who=who, record=text)
    if event.kind == "request":
        return tr("{who} is asked: {request}", who=who, request=text)
    if event.kind == "answer":
        return tr("{who} answers: {answer}", who=who, answer=text)
    usual = _usual_sentences(who) if event.kind in ("down", "timeout") else {}
    if text in usual:
        of_one, of_several = usual[text]
        return of_one if len(nodes) == 1 else of_several
    return tr("{who}: {what}", who=who, what=text)


def _usual_sentences(who: str) -> dict[str, tuple[str, str]]:
    """The sentences for one node and for several, by the text of their mark."""
    return {
        tr("crash"): (tr("{who} crashes", who=who), tr("{who} crash", who=who)),
        tr("restart"): (tr("{who} restarts", who=who), tr("{who} restart", who=who)),
        tr("paused"): (tr("{who} is paused", who=who), tr("{who} are paused", who=who)),
        tr("runs again"): (tr("{who} runs again", who=who), tr("{who} run again", who=who)),
        tr("timeout"): (tr("{who} times out", who=who), tr("{who} time out", who=who)),
    }
