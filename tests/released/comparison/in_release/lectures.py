"""What the hall sees happen in a lecture, whatever words and pictures show it."""

from typing import Any

from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.board.lectures.runs import Run, runs_of
from consensus_lab.scenarios.user_files import BadInput


def of_file(file: str) -> dict[str, Any]:
    try:
        lecture = load_lecture(file)
        runs = runs_of(lecture)
    except BadInput as error:
        return {"refused": str(error)}
    slides = []
    for part, shown in zip(lecture.parts, runs, strict=True):
        what_ifs = [{"after": steps_up_to(shown[0], each.at), "keys": each.keys} for each in part.what_ifs]
        right_answer = part.poll.right if part.poll else None
        stretches = [stretch(run) for run in shown]
        slides.append({"kind": part.kind, "right answer": right_answer, "stretches": stretches, "what ifs": what_ifs})
    return {"refused": None, "slides": slides}


def stretch(run: Run) -> dict[str, Any]:
    first, last = run.rounds[0], run.rounds[-1]
    polls = run.deck.telling.polls
    asked = {run.deck.round_of(steps): poll.right for steps, poll in polls.items()}
    return {
        "nodes": list(run.performance.start.cast.addresses),  # a what-if's keys name a node by its place
        "before": steps_up_to(run, first),
        "rounds": [steps_in(run, at) for at in range(first + 1, last + 1)],
        "questions": [[at, right] for at, right in sorted(asked.items()) if first <= at < last],
        "violated": sorted({violation.invariant.name for violation in run.deck.world(last).violations()}),
    }


def steps_in(run: Run, at: int) -> list[str]:
    return [str(run.deck.steps[number].choice) for number in sorted(run.deck.rounds[at].numbers)]


def steps_up_to(run: Run, last: int) -> list[str]:
    return [step for at in range(last + 1) for step in steps_in(run, at)]
