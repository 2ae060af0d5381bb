"""The "why" pane: the narration, what the last step did and by which rule, and why something cannot be done."""

from __future__ import annotations

from collections.abc import Iterator

from rich.text import Text

from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.trace import header_for
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim.printing import printed_in
from consensus_lab.sim.step_sentences import sentence
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.describe import change_text
from consensus_lab.tui.layout import SHORT
from consensus_lab.tui.session import Session
from consensus_lab.tui.view_model import ViewModel
from consensus_lab.tui.widgets.pane import Line, Pane, styled, wrapped


class Why(Pane):
    """The most urgent comes first: a notice, a violated invariant, the narration, the step."""

    def __init__(self, id: str = "why") -> None:
        super().__init__(id, tr("why"))

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        first = list(_notices(model, colours))
        last = [*_narration(model.session, colours), *_last_step(model.session, colours), *_hidden(model, colours)]
        lines = _lines([*first, *_violations(model.session, colours), *last], width)
        if len(model.session.violations) > 1 and len(lines) > self._most:
            lines = _lines([*first, *_violations_in_short(model.session, colours), *last], width)
        return lines

    @property
    def _most(self) -> int:
        """The pane grows with its text up to so many lines. The rest can be scrolled to."""
        height = self.app.size.height
        return height // 3 if height >= SHORT else 3

    def show(self, model: ViewModel, colours: Colours) -> None:
        super().show(model, colours)
        self.make_room_for(min(len(self.lines), self._most))


def _lines(texts: list[Text], width: int) -> list[Line]:
    return [(Text(" ").append_text(line), None) for text in texts for line in wrapped(text, width - 2, 2)]


def _notices(model: ViewModel, colours: Colours) -> Iterator[Text]:
    session, chosen = model.session, model.chosen
    if session.notice:
        yield Text(session.notice, colours["strong"])
    elif chosen is not None and chosen.refusal:
        note = tr("Not now: {text}, because {refusal}.", text=chosen.text, refusal=translated(chosen.refusal))
        yield Text(note, colours["strong"])
    if session.change is not None and session.cursor in (0, session.change[0]):
        yield Text(change_text(*session.change), colours["violated"])
    if session.failed_here and not (session.notice and session.notice in f"{session.failure}"):
        yield Text(f"✗ {session.failure}", colours["violated"])


def _hidden(model: ViewModel, colours: Colours) -> list[Text]:
    hidden = sorted(model.hidden.nodes) + sorted(model.hidden.kinds)
    note = tr("Hidden in the diagram: {hidden}. The key / shows them again.", hidden=tr(", ").join(hidden))
    return [Text(note, colours["dim"])] if hidden else []


def _violations(session: Session, colours: Colours) -> list[Text]:
    return [Text(f"✗ {violation.in_words}", colours["violated"]) for violation in session.violations]


def _violations_in_short(session: Session, colours: Colours) -> list[Text]:
    """The first in full, the others by name."""
    first, *others = _violations(session, colours)
    names = " ".join(violation.invariant.name for violation in session.violations[1:])
    more = tr("✗ and {others} more: {names}  (i says why)", others=len(others), names=names)
    return [first, Text(more, colours["violated"])]


def _narration(session: Session, colours: Colours) -> list[Text]:
    """The last sentences of the script. They stay until the next ones come, dimmed after the first step.

    A trace that was kept because an invariant is violated says so in its narration, too. That is not repeated.
    """
    if session.branch.narrated is not None and session.cursor > session.branch.narrated:
        return []  # the story is about another history
    at, sentences = session.last_narration
    violated = {str(violation) for violation in session.violations}
    colour = colours["narration" if at == session.cursor else "dim"]
    return [Text(f"¶ {translated(caption)}", colour) for caption in sentences if caption not in violated]


def _last_step(session: Session, colours: Colours) -> list[Text]:
    step = session.step
    if step is None:
        title = session.title or session.start.cast.protocol
        return [
            styled(
                (f"{translated(title)}.  ", colours["strong"]),
                (tr("→ steps, . follows the story, ? helps."), colours["dim"]),
            )
        ]
    event, colon, effects = sentence(step, message_text).partition(tr(": it "))
    rule = f"  {tr('(rule {rule})', rule=step.rule)}" if step.rule and step.rule != "no rule" else ""
    is_own = ".py" in str(header_for(session.start.cast))  # our own rules print nothing
    printed = printed_in(session.world_at(session.cursor - 1), step) if is_own else []
    colour = colours["fault" if step.refusal else "strong"]
    return [
        styled((f"{session.cursor}  {event}", colour), (f"{colon}{effects}", colours["text"]), (rule, colours["dim"])),
        *(Text(f"> {line}", colours["text"]) for line in printed),
    ]
