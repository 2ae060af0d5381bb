"""The "why" pane: the narration, what the last step did and by which rule, and why something cannot be done."""

import inspect
import sys
import textwrap
from collections.abc import Callable, Iterator
from functools import lru_cache
from types import FrameType
from typing import Any

from rich.text import Text

from consensus_lab.kernel import Process
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.trace import NO_RULE, header_for
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.steps import sentence
from consensus_lab.sim import World, WorldStep
from consensus_lab.sim.printing import printed_in
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.describe import change_text
from consensus_lab.tui.session import Session
from consensus_lab.tui.step_view.layout import SHORT
from consensus_lab.tui.step_view.view_model import ViewModel
from consensus_lab.tui.step_view.widgets.pane import Line, Pane, wrapped


class Why(Pane):
    """The pane below the diagram. The most urgent comes first: a notice, violations, the narration, the last step."""

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        session = model.session
        notices = list(_notices(model, colours))
        violations = [Text(f"✗ {violation.in_words}", colours["violated"]) for violation in session.violations]
        story = [*_narration(session, colours), *_last_step(session, colours)]
        # Remind the viewer of the nodes and the kinds of events that the diagram leaves out.
        hidden = tr(", ").join(sorted(model.hidden.nodes) + sorted(model.hidden.kinds))
        if hidden:
            reminder = tr("Hidden in the diagram: {hidden}. Press / to show them again.", hidden=hidden)
            story.append(Text(reminder, colours["dim"]))
        lines = _wrap_paragraphs([*notices, *violations, *story], width)
        if len(violations) <= 1 or len(lines) <= self._max_lines:
            return lines

        # There is no room for all violations, so we give the first in full and only name the others.
        other_names = [violation.invariant.name for violation in session.violations[1:]]
        others = tr("✗ and {others} more: {names}  (i says why)", others=len(other_names), names=" ".join(other_names))
        return _wrap_paragraphs([*notices, violations[0], Text(others, colours["violated"]), *story], width)

    @property
    def _max_lines(self) -> int:
        """The pane grows with its text up to so many lines. The rest can be scrolled to."""
        height = self.app.size.height
        return height // 3 if height >= SHORT else 3

    def adjust(self, model: ViewModel) -> None:
        self.make_room_for(min(len(self.lines), self._max_lines))


def _wrap_paragraphs(paragraphs: list[Text], width: int) -> list[Line]:
    """Wrap texts, with a margin of one cell on each side. A line is paired with None, because a click picks nothing."""
    lines: list[Line] = []
    for paragraph in paragraphs:
        for line in wrapped(paragraph, width - 2, indent=2):
            lines.append((Text(" ").append_text(line), None))
    return lines


def _notices(model: ViewModel, colours: Colours) -> Iterator[Text]:
    """Yield the messages for the viewer that stand at the top of the pane.

    They say why a key or a step is refused, at which step a replayed trace differs from its recording, and why the
    story's script has failed.
    """
    session = model.session
    chosen = model.chosen
    if session.notice:
        yield Text(session.notice, colours["strong"])
    elif chosen is not None and chosen.refusal:
        note = tr("Not now: {text}, because {refusal}.", text=chosen.text, refusal=translated(chosen.refusal))
        yield Text(note, colours["strong"])
    if session.change is not None:  # A replayed trace differs from its recording.
        changed_step, change = session.change
        if session.cursor in (0, changed_step):
            yield Text(change_text(changed_step, change), colours["violated"])
    if session.failed_here:
        is_in_notice = session.notice and session.notice in f"{session.failure}"
        if not is_in_notice:
            yield Text(f"✗ {session.failure}", colours["violated"])


def _narration(session: Session, colours: Colours) -> list[Text]:
    """The last sentences of the story. They stay until the next ones come, but are dimmed after the first step."""
    if not session.branch.follows_story_up_to(session.cursor):
        return []
    position, captions = session.last_narration
    style = colours["narration" if position == session.cursor else "dim"]
    # A counterexample's narration ends with its violation. Skip that caption, because the pane lists violations anyway.
    violations = {str(violation) for violation in session.violations}
    return [Text(f"¶ {translated(caption)}", style) for caption in captions if caption not in violations]


def _last_step(session: Session, colours: Colours) -> list[Text]:
    """Describe the last step, name its rule, and add what that rule has printed. At the start, give the title."""
    step = session.step
    if step is None:
        title = translated(session.title or session.start.cast.protocol)
        keys = tr("→ steps, . follows the story, ? helps.")
        return [Text.assemble((f"{title}.  ", colours["strong"]), (keys, colours["dim"]))]

    # The sentence is "EVENT: it EFFECTS", and only the event is highlighted.
    event, colon, effects = sentence(step, message_text).partition(tr(": it "))
    description = Text.assemble((f"{session.cursor}  {event}", colours["fault" if step.refusal else "strong"]))
    description.append(f"{colon}{effects}", colours["text"])
    if step.rule not in NO_RULE:
        label = "(simulated with rule {rule})" if _repeats_real_server(step) else "(rule {rule})"
        description.append(f"  {tr(label, rule=step.rule)}", colours["dim"])

    # Look for output of print() only if a user's code takes part, because our own rules print nothing. In that case, a
    # trace header for this cast names the user's .py file.
    uses_users_file = ".py" in str(header_for(session.start.cast))
    printed_lines = printed_in(session.before, step) if uses_users_file else []
    return [description, *(Text(f"> {line}", colours["text"]) for line in printed_lines)]


def _repeats_real_server(step: WorldStep) -> bool:
    """Whether the simulator repeats a step of a real server, which may have run other code for it."""
    actor = step.world.cast.processes.get(str(step.choice.actor))
    # A process that stands in for a real server has this attribute. We cannot use isinstance, because the screen must
    # not import any protocol.
    return hasattr(actor, "stands_in")


# -- the rule that ran -------------------------------------------------------------------------------------------------

COLOR_BY_TOKEN_TYPE = (
    ("Comment", "dim"),
    ("Literal.String", "holds"),
    ("Keyword", "disk"),
    ("Operator.Word", "disk"),
    ("Name.Function", "key"),
    ("Name.Decorator", "timer"),
)
"""Types of pygments's tokens, each with a color of our palette. Everything else is plain text.

The colors are named after their main use on the screen, such as "disk", which has no meaning here.
"""


class Rule(Pane):
    """The source of the rule that ran in the last step, or why there is none. ▸ marks the lines that ran."""

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        step = model.session.step
        processes = model.session.start.cast.processes
        # Each line of a pane is paired with the value that a click on it picks. Here that is always None.
        if step is None or step.rule in NO_RULE or step.choice.actor not in processes:
            return [(Text(f" {tr('No rule ran in this step.')}", colours["dim"]), None)]
        method = next(_methods_called(step.rule, processes[str(step.choice.actor)]), None)
        if method is None:
            return [(Text(f" {step.rule}: {tr('its source is not available')}", colours["dim"]), None)]
        source_lines = highlighted(method, colours)
        executed = lines_run(model.session.before, step, method)

        heading = method.__qualname__
        if not source_lines:
            heading += ": " + tr("its source is not available")
        if _repeats_real_server(step):
            heading = tr("In the simulator: {rule}", rule=heading)
        # The None beside each text means that a click on the line picks nothing.
        lines: list[Line] = [(Text(f" {heading}", colours["dim"]), None)]
        for index, source_line in enumerate(source_lines):
            mark = Text("▸" if index in executed else " ", colours["key"])
            for part in _wrap_code(mark.append_text(source_line), width):
                lines.append((part, None))
        return lines


def _methods_called(name: str, process: Process) -> Iterator[Callable[..., object]]:
    """The methods with this name. A process may pass a message on to another one inside it, such as its log."""
    if hasattr(type(process), name):
        yield getattr(type(process), name)
    for part in vars(process).values():
        if isinstance(part, Process):
            yield from _methods_called(name, part)


def _wrap_code(line: Text, width: int) -> list[Text]:
    """Break a long line of code. It goes on four columns further to the right than it begins."""
    if len(line) <= width:
        return [line]
    indentation = len(line) - len(line.plain.lstrip("▸ "))
    return wrapped(line, width, indentation + 4)


def lines_run(before: World, step: WorldStep, method: Callable[..., object]) -> frozenset[int]:
    """The lines of this method that ran in the step, counted from 0 at its first decorator.

    A step does not record which lines ran. But rules are deterministic, so we take the step again from the world
    `before`, with a line tracer installed.
    """
    code = getattr(inspect.unwrap(method), "__code__", None)
    ran: set[int] = set()

    def trace(frame: FrameType, event: str, argument: Any) -> Any:
        if frame.f_code is not code:
            return None  # Python then reports no lines of this other function.
        if event == "line":
            ran.add(frame.f_lineno - frame.f_code.co_firstlineno)
        return trace

    previous_tracer = sys.gettrace()
    sys.settrace(trace)
    try:
        before.step(step.choice, step.world.now)
    except Exception:  # A recording of real servers cannot always be repeated. Then no line is marked.
        ran.clear()
    finally:
        sys.settrace(previous_tracer)
    return frozenset(ran)


@lru_cache(maxsize=256)
def highlighted(method: Callable[..., object], colours: Colours) -> tuple[Text, ...]:
    """The lines of a method with syntax highlighting. There are none if its source cannot be found."""
    # Importing pygments is slow, so it must not delay the first drawing of the screen.
    from pygments.lexers.python import PythonLexer

    try:
        code = textwrap.dedent(inspect.getsource(method))
    except OSError, TypeError:
        return ()
    text = Text()
    for token_type, token in PythonLexer(stripnl=False).get_tokens(code.rstrip()):
        text.append(token, colours[_token_color(str(token_type))])
    if not text:
        return ()
    return tuple(Text(" ").append_text(line) for line in text.split("\n"))


def _token_color(token_type: str) -> str:
    """The color for a type of token, such as "Token.Keyword.Constant"."""
    for prefix, color in COLOR_BY_TOKEN_TYPE:
        if token_type.startswith(f"Token.{prefix}"):
            return color
    return "text"
