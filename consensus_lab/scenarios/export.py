"""A run as JSON, for the site's player: a frame for each step with all that changed, so a page needs no Python."""

from __future__ import annotations

import inspect
import json
from typing import Any

from consensus_lab.kernel.display import key_values
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.trace import MICROSECOND, BadText, Header, Record, StepLine
from consensus_lab.language.typed_text import newer
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.spacetime import Arrow, SpaceTime
from consensus_lab.sim import World, WorldStep

JSON_FORMAT, VERSION = "consensus-lab-trace", 1


def export(performance: Performance) -> dict[str, Any]:
    """The whole run: lanes, the world at the start, and a frame for each step.

    ``states`` of a frame has only the nodes that changed. Arrows have the serial number of their message. ``sent`` has
    the messages that were sent at the start, before the first frame, and ``violations`` the claims that were false
    then. A question is asked ``after`` so many frames.
    """
    diagram = SpaceTime(performance.start.cast.addresses, performance.start)
    begun = [_arrow(arrow) for arrow in diagram.arrows]
    refuted: dict[int, list[str]] = {}
    for index, violation in performance.violations:
        refuted.setdefault(index, []).append(str(violation))
    frames, before = [], performance.start
    for index, step in enumerate(performance.trace):
        diagram.add(step)
        notes = {"captions": list(performance.captions.get(index, [])), "violations": refuted.get(index, [])}
        frames.append(frame_of(step, before, diagram) | notes)
        before = step.world
    return {
        "format": JSON_FORMAT,
        "version": VERSION,
        "protocol": performance.header.protocol,
        "scenario": performance.scenario.name,
        "title": performance.scenario.title,
        "summary": performance.scenario.summary,
        "cast": dict(performance.header.cast),
        "lanes": [{"id": a, "role": p.role or type(p).__name__} for a, p in performance.start.cast.processes.items()],
        "start": {address: _state(performance.start, address) for address in performance.start.machines},
        "sent": begun,
        "violations": refuted.get(-1, []),
        "frames": frames,
        "questions": [{"after": after} | vars(poll) for after, poll in sorted(performance.polls.items())],
        "closing": list(performance.captions.get(len(performance.trace), [])),
        "invariants": [{"name": i.name, "sentence": i.sentence} for i in performance.start.cast.invariants],
    }


def read_export(text: str) -> Record:
    """The inverse, as far as a replay needs it. Raises BadText."""
    try:
        whole = json.loads(text)
        if whole.get("version", VERSION) > VERSION:
            raise BadText(newer("trace", whole["version"], VERSION))
        frames = whole["frames"]
        lines = [
            StepLine(number, round(frame["time"] * MICROSECOND), frame["choice"], frame["outcome"])
            for number, frame in enumerate(frames, 1)
        ]
        captions = {index: list(frame["captions"]) for index, frame in enumerate(frames) if frame["captions"]}
        captions |= {len(frames): whole["closing"]} if whole["closing"] else {}
        header = Header(whole["protocol"], tuple(whole["cast"].items()), whole["scenario"])
    except BadText:
        raise
    except (ValueError, KeyError, TypeError, AttributeError, RecursionError, OverflowError):
        raise BadText("it is not the JSON of a trace, as 'consensus-lab run --json' writes it") from None
    return Record(header, tuple(lines), captions)


def frame_of(step: WorldStep, before: World, diagram: SpaceTime) -> dict[str, Any]:
    """One step, the newest row of the diagram, without its narration."""
    row = diagram.rows[-1]
    changed = [a for a in step.world.machines if step.world.machines[a] is not before.machines[a]]
    return {
        "time": step.now / MICROSECOND,
        "node": row.actor,
        "verb": row.verb,
        "choice": str(step.choice),
        "label": row.label,
        "rule": step.rule,
        "why": _first_sentence(step),
        "fault": step.choice.fault,
        "outcome": step.outcome,
        "sent": [_arrow(arrow) for arrow in row.sent],
        "arrived": [arrow.serial for arrow in row.ended if not arrow.lost],
        "lost": [arrow.serial for arrow in row.ended if arrow.lost],
        "states": {address: _state(step.world, address) for address in changed},
        "cuts": [f"{sender} -> {to}" for (sender, to), _ in step.world.network.cuts],
        "decisions": [
            {"node": d.node, "value": render(d.value)} for d in step.world.decisions[len(before.decisions) :]
        ],
    }


def _first_sentence(step: WorldStep) -> str:
    """The first line of the docstring of the rule that ran."""
    process = step.world.processes.get(step.choice.actor or "")
    rule = getattr(process, step.rule, None) if step.rule else None
    return (inspect.getdoc(rule) or "").partition("\n")[0] if rule else ""


def _arrow(arrow: Arrow) -> dict[str, Any]:
    return {"id": arrow.serial, "from": arrow.sender, "to": arrow.to, "label": arrow.label, "facts": arrow.facts}


def _state(world: World, address: str) -> dict[str, Any]:
    machine = world.machines[address]
    facts = machine.node.process.facts() if machine.node else {}
    return {
        "up": machine.up,
        "paused": machine.paused,
        "key": key_values(machine.node.process) if machine.node else {},
        "facts": {name: render(value) for name, value in facts.items()},
        "journal": [render(record) for record in machine.disk.records],
        "unwritten": [render(record) for record in machine.unwritten],
        "timers": [render(armed.timer) for armed in machine.timers],
    }
