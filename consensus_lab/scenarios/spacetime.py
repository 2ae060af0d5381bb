"""A trace as a space-time diagram: lanes, a row for each step, and arrows from sending to receiving.

The screen and the site's player both draw what is computed here.
"""

import inspect
import json
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.kernel.display import key_facts
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.trace import SECOND, BadText, Header, Record, StepLine
from consensus_lab.language.line_breaks import summary_line
from consensus_lab.language.typed_text import newer
from consensus_lab.presentation.labels import key_values, readable
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import Deliver, World, WorldStep
from consensus_lab.sim.choice import content_of
from consensus_lab.sim.failures import FailedInvariant, Failures
from consensus_lab.sim.network import Envelope


@dataclass(slots=True)
class Arrow:
    """One message, from the row in which it was sent to the row in which it arrived or was lost."""

    serial: int  # of its envelope
    sender: Address
    to: Address
    label: str
    sent: int  # the index of a row; -1 if it was sent before the first step
    ended: int | None = None  # the index of a row; None while it is in flight
    lost: bool = False
    facts: str = ""  # the key fields of the message in short, such as its ballot


class Row(NamedTuple):
    """One step in the diagram."""

    actor: Address | None  # the node whose lane it marks; None for events on links
    verb: str
    label: str  # the message, timer or request, by name; empty otherwise
    sent: tuple[Arrow, ...]
    ended: tuple[Arrow, ...]  # messages that arrived or were lost in this step
    facts: str = ""  # the key fields of what `label` names
    refused: bool = False  # whether the process refused the message


class SpaceTime:
    """The diagram, which grows with each step. For another branch, build a new one."""

    def __init__(self, lanes: Sequence[Address], start: World | None = None) -> None:
        self.lanes = tuple(lanes)
        self.rows: list[Row] = []
        self.arrows: list[Arrow] = []
        self._in_flight: dict[int, Arrow] = {}  # by their serial numbers
        sent_at_start = start.network.flight if start else ()
        self._newest_serial = max((envelope.serial for envelope in sent_at_start), default=0)
        for envelope in sent_at_start:
            self._begin_arrow(envelope, row=-1)  # It was sent before the first row.

    def add(self, step: WorldStep) -> Row:
        """Append the row of one step. Its arrows are found by comparing the messages in flight with those before."""
        index = len(self.rows)
        choice = step.choice
        envelopes = {envelope.serial: envelope for envelope in step.world.network.undelivered}

        ended = tuple(arrow for serial, arrow in self._in_flight.items() if serial not in envelopes)
        for arrow in ended:
            del self._in_flight[arrow.serial]
            # A step delivers at most one message. If it ends several, the older ones were lost.
            has_arrived = isinstance(choice, Deliver) and arrow is ended[-1]
            arrow.ended = index
            arrow.lost = not has_arrived

        new_envelopes = [envelope for envelope in envelopes.values() if envelope.serial > self._newest_serial]
        sent = tuple(self._begin_arrow(envelope, index) for envelope in new_envelopes)
        self._newest_serial = max([self._newest_serial, *envelopes.keys()])

        content = content_of(choice)
        label = "" if content is None else type(content).__name__
        facts = "" if content is None else key_facts(content)  # its key fields in short, such as its ballot
        row = Row(choice.actor, choice.verb, label, sent, ended, facts, refused=bool(step.refusal))
        self.rows.append(row)
        return row

    def _begin_arrow(self, envelope: Envelope, row: int) -> Arrow:
        label = type(envelope.message).__name__
        arrow = Arrow(envelope.serial, envelope.sender, envelope.to, label, row, facts=key_facts(envelope.message))
        self._in_flight[envelope.serial] = arrow
        self.arrows.append(arrow)
        return arrow


# -- the diagram as JSON -----------------------------------------------------------------------------------------------
# A run as JSON, for the site's player: a frame for each step with all that changed, so a page needs no Python.

Write = Callable[[Any], str]
"""Turns a message, a record or any other value into its text."""
JSON_FORMAT = "consensus-lab-trace"
VERSION = 1


def export(performance: Performance, write: Write = readable) -> dict[str, Any]:
    """The whole run as JSON for the site's player: a lane for each node, the first world, and a frame for each step.

    - ``states`` of a frame has only the nodes that changed.
    - An arrow is identified by the serial number of its message.
    - ``sent`` and ``violations`` at the top level describe the start, before the first frame.
    - A question for the audience is asked when ``after`` frames have been shown.

    With ``write=render``, states and decisions are written in a form that can be parsed again.
    """
    write = _remembering(write)
    start = performance.start
    diagram = SpaceTime(start.cast.addresses, start)
    sent_at_start = [_arrow_json(arrow) for arrow in diagram.arrows]
    violations_by_step: dict[int, list[str]] = {}
    for index, violation in performance.violations:
        violations_by_step.setdefault(index, []).append(str(violation))

    frames = []
    before = start
    for index, step in enumerate(performance.trace):
        frame = frame_of(step, before, diagram.add(step), write)
        frame["captions"] = list(performance.captions.get(index, []))
        frame["violations"] = violations_by_step.get(index, [])
        frames.append(frame)
        before = step.world

    processes = start.cast.processes
    return {
        "format": JSON_FORMAT,
        "version": VERSION,
        "protocol": performance.header.protocol,
        "scenario": performance.scenario.name,
        "title": performance.scenario.title,
        "summary": performance.scenario.summary,
        "cast": dict(performance.header.cast),
        "lanes": [{"id": node, "role": process.role or type(process).__name__} for node, process in processes.items()],
        "start": {node: _state_json(start, node, write) for node in start.machines},
        "sent": sent_at_start,
        "violations": violations_by_step.get(-1, []),  # The index -1 is the state before the first step.
        "failures": failures_json(_failures_of(performance)),
        "frames": frames,
        "questions": [{"after": after} | poll.as_data() for after, poll in sorted(performance.polls.items())],
        "closing": list(performance.captions.get(len(performance.trace), [])),
        "invariants": [{"name": claim.name, "sentence": claim.sentence} for claim in start.cast.invariants],
    }


def _failures_of(performance: Performance) -> list[FailedInvariant]:
    if not performance.violations:
        return []
    return Failures().up_to(performance.start, performance.trace, len(performance.trace), performance.sound_steps)


def failures_json(failures: Iterable[FailedInvariant]) -> list[dict[str, Any]]:
    """Each invariant that has failed, with the steps at which it fails, holds again, fails again, and so on."""
    return [{"witness": str(failure.violation), "changes": list(failure.changes)} for failure in failures]


def _remembering(write: Write) -> Write:
    """Like `write`, but each object is written only once. Most records and fields stay the same from step to step."""
    written: dict[int, tuple[Any, str]] = {}  # by id. The object is kept, too, so that no other one can get its id

    def write_once(value: Any) -> str:
        if id(value) not in written:
            written[id(value)] = (value, write(value))
        return written[id(value)][1]

    return write_once


def read_export(text: str) -> Record:
    """Read back what `export` has written, as far as a replay needs it. Raises BadText."""
    try:
        run = json.loads(text)
        if run.get("version", VERSION) > VERSION:
            raise BadText(newer("trace", run["version"], VERSION))
        frames = run["frames"]
        lines = []
        captions = {}
        for index, frame in enumerate(frames):
            time = round(frame["time"] * SECOND)
            lines.append(StepLine(index + 1, time, frame["choice"], frame["outcome"]))
            if frame["captions"]:
                captions[index] = list(frame["captions"])
        if run["closing"]:
            captions[len(frames)] = run["closing"]
        header = Header(run["protocol"], tuple(run["cast"].items()), run["scenario"])
    except BadText:
        raise
    except ValueError, KeyError, TypeError, AttributeError, RecursionError, OverflowError:  # any other JSON, or none
        raise BadText("it is not the JSON of a trace, as 'consensus-lab run --json' writes it") from None
    return Record(header, tuple(lines), captions)


def frame_of(step: WorldStep, before: World, row: Row, write: Write) -> dict[str, Any]:
    """One step with its row of the diagram, as JSON and without its narration."""
    after = step.world
    changed_nodes = [node for node in after.machines if after.machines[node] is not before.machines[node]]
    new_decisions = after.decisions[len(before.decisions) :]

    # "choice" has the exact text, which a replay needs. "shown" is added if `write` words the message differently.
    exact_choice = str(step.choice)
    content = content_of(step.choice)
    shown_choice = exact_choice.replace(render(content), write(content))
    frame: dict[str, Any] = {} if shown_choice == exact_choice else {"shown": shown_choice}
    return frame | {
        "time": step.now / SECOND,
        "node": row.actor,
        "verb": row.verb,
        "choice": exact_choice,
        "label": row.label,
        "rule": step.rule,
        "why": _summary_of_rule(step),
        "fault": step.choice.fault,
        "outcome": step.outcome,
        "sent": [_arrow_json(arrow) for arrow in row.sent],
        "arrived": [arrow.serial for arrow in row.ended if not arrow.lost],
        "lost": [arrow.serial for arrow in row.ended if arrow.lost],
        "states": {node: _state_json(after, node, write) for node in changed_nodes},
        "cuts": [f"{sender} -> {to}" for (sender, to), _ in after.network.cuts],
        "decisions": [{"node": decision.node, "value": write(decision.value)} for decision in new_decisions],
    }


def _summary_of_rule(step: WorldStep) -> str:
    """The first line of the docstring of the rule that ran."""
    process = step.world.processes.get(step.choice.actor or "")
    rule = getattr(process, step.rule, None) if step.rule else None
    return summary_line(inspect.getdoc(rule)) if rule else ""


def _arrow_json(arrow: Arrow) -> dict[str, Any]:
    return {"id": arrow.serial, "from": arrow.sender, "to": arrow.to, "label": arrow.label, "facts": arrow.facts}


def _state_json(world: World, address: str, write: Write) -> dict[str, Any]:
    """The state of one node. "facts" are the fields of its process, which a node that is down does not have."""
    machine = world.machines[address]
    facts = machine.node.process.facts() if machine.node else {}
    return {
        "up": machine.up,
        "paused": machine.paused,
        "key": key_values(machine.node.process) if machine.node else {},
        "facts": {name: write(value) for name, value in facts.items()},
        "journal": [write(record) for record in machine.disk.records],
        "unwritten": [write(record) for record in machine.unwritten],
        "timers": [write(armed.timer) for armed in machine.timers],
    }
