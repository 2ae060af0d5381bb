"""What a stored story, trace, lecture or link means, whatever words and pictures show it.

`make release` stores these meanings with the release's samples, and `test_samples.py` compares them with today's.
"""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import chdir
from pathlib import Path
from typing import Any

from click.testing import CliRunner

from consensus_lab.board.lectures.reading import WhatIf, load_lecture
from consensus_lab.board.lectures.runs import SlideRun, runs_of
from consensus_lab.cli import main
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.site.browser.questions import answer

Json = dict[str, Any]

KEY_FIELDS = "key fields"
"""The keys of a table with this name are private. One that is gone may have been renamed, which is no difference."""


def meaning_of(file: Path) -> Json:
    readers = {".txt": _of_story, ".py": _of_story, ".trace": _of_trace, ".lecture": _of_lecture, ".link": _of_link}
    with chdir(file.parent):
        meaning = readers[file.suffix](Path(file.name))
    return json.loads(json.dumps(meaning))


def differences(then: Any, now: Any, path: str = "") -> Iterator[str]:
    """All that the earlier meaning has, and that the present one lacks or has changed. A new key breaks nothing."""
    if isinstance(then, dict) and isinstance(now, dict):
        for key, value in then.items():
            if key in now:
                yield from differences(value, now[key], f"{path}/{key}")
            elif not path.endswith(KEY_FIELDS):
                yield f"{path}/{key} is missing"
    elif isinstance(then, list) and isinstance(now, list):
        if len(then) != len(now):
            yield f"{path} had {len(then)} items, and has {len(now)}"
        for position, (old, new) in enumerate(zip(then, now, strict=False)):
            yield from differences(old, new, f"{path}/{position}")
    elif then != now:
        yield f"{path} was {then!r}, and is {now!r}"


def run_command(*words: str) -> int:
    """Return its exit code."""
    return CliRunner().invoke(main, words, catch_exceptions=False).exit_code


# -- stories and traces ------------------------------------------------------------------------------------------------


def _of_story(file: Path) -> Json:
    exported = file.with_suffix(".json")
    exit_code = run_command("run", str(file), "--quiet", "--json", str(exported))
    if not exported.exists():
        return {"exit code": exit_code}

    run = json.loads(exported.read_bytes())
    frames = run["frames"]
    states = dict(run["start"])
    for frame in frames:
        states.update(frame["states"])
    return _of_frames(frames, run["invariants"]) | {
        "exit code": exit_code,
        "decisions": [decision for frame in frames for decision in frame["decisions"]],
        "end": {node: _of_state(state) for node, state in states.items()},
        "questions": [[question["after"], question["right"]] for question in run["questions"]],
    }


def _of_frames(frames: Sequence[Json], invariants: Sequence[Json]) -> Json:
    """The steps, their effects, and the number of the step that first violates each invariant."""
    violated: dict[str, int] = {}
    for number, frame in enumerate(frames, 1):
        for invariant in invariants:
            if re.search(rf"\b{re.escape(invariant['name'])}\b", " ".join(frame["violations"])):
                violated.setdefault(invariant["name"], number)
    return {
        "steps": [f"{frame['time']} {frame['choice']}" for frame in frames],
        "effects": [frame["outcome"].removeprefix(frame["rule"] or "") for frame in frames],  # a rule may be renamed
        "violations": sorted([number, name] for name, number in violated.items()),
    }


def _of_state(state: Json) -> Json:
    key_fields = {name: value for name, value in state["facts"].items() if name in state["key"]}
    return {"up": state["up"], "journal": state["journal"], KEY_FIELDS: key_fields}


def _of_trace(file: Path) -> Json:
    record, cast = load_trace(file)
    replayed = replay(record, cast)
    end = replayed.trace[-1].world if replayed.trace else replayed.start
    decided: dict[str, list[str]] = {node: [] for node in cast.addresses}
    for decision in end.decisions:
        decided[decision.node].append(type(decision.value).__name__)
    return {
        "steps": len(replayed.trace),
        "is followed": replayed.diverged is None,
        "has its effects": replayed.changed is None,
        "decided": decided,
        "violated": sorted({violation.invariant.name for violation in end.violations()}),
    }


# -- lectures ----------------------------------------------------------------------------------------------------------


def _of_lecture(file: Path) -> Json:
    lecture = load_lecture(str(file))
    slides = []
    for part, runs in zip(lecture.parts, runs_of(lecture), strict=True):
        what_ifs = [_of_what_if(what_if, runs[0]) for what_if in part.what_ifs]
        right_answer = part.poll.right if part.poll else None
        stretches = [_of_stretch(run) for run in runs]
        slides.append({"kind": part.kind, "right answer": right_answer, "stretches": stretches, "what ifs": what_ifs})
    return {"slides": slides}


def _of_what_if(what_if: WhatIf, run: SlideRun) -> Json:
    meaning: Json = {"after": _steps_up_to(run, what_if.at), "keys": what_if.keys}
    if not what_if.keys:
        meaning |= {"actions": what_if.actions, "is possible": not what_if.warning}
    return meaning


def _of_stretch(run: SlideRun) -> Json:
    first, last = run.rounds[0], run.rounds[-1]
    asked = {run.deck.round_of(steps): poll.right for steps, poll in run.deck.telling.polls.items()}
    return {
        "nodes": list(run.performance.start.cast.addresses),  # a what-if's keys name a node by its place
        "before": _steps_up_to(run, first),
        "rounds": [_steps_in(run, at) for at in range(first + 1, last + 1)],
        "questions": [[at, right] for at, right in sorted(asked.items()) if first <= at < last],
        "violated": sorted({violation.invariant.name for violation in run.deck.world(last).violations()}),
    }


def _steps_in(run: SlideRun, at: int) -> list[str]:
    return [str(run.deck.steps[number].choice) for number in sorted(run.deck.rounds[at].numbers)]


def _steps_up_to(run: SlideRun, last: int) -> list[str]:
    return [step for at in range(last + 1) for step in _steps_in(run, at)]


# -- links -------------------------------------------------------------------------------------------------------------


def ask(question: str, **about: object) -> Any:
    """What the simulator in a page of the site answers. The question must not fail."""
    text = json.dumps({"ask": question, "figure": "figure", **about})
    answered = json.loads(answer(text, lambda progress: None))
    assert not (isinstance(answered, dict) and "wrong" in answered), answered
    return answered


def _of_link(file: Path) -> Json:
    """The file has the JSON that a page packs into a link. The tests in tests/site open whole links in a browser."""
    opened = ask("open", **json.loads(file.read_bytes()))
    part = opened["data"]  # An answer has only the steps around the place in sight.
    frames = list(part["frames"]) if part["first"] == 0 else []
    while len(frames) < part["total"]:
        part = ask("view", run=opened["run"], place={"step": len(frames)})["data"]
        frames += part["frames"][len(frames) - part["first"] :]
    return _of_frames(frames, opened["data"]["invariants"]) | {
        "stopped at": opened["stopped"] and opened["stopped"]["choice"],
        "differs from the story at": opened["differs"] and opened["differs"]["step"],
    }
