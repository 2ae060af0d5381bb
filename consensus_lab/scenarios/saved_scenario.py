"""Saves a run as a text scenario, or as a Python file with that text, which is also a test for pytest."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from consensus_lab.kernel.notation import render
from consensus_lab.kernel.trace import header_for, write_parameters
from consensus_lab.language.escaping import one_line
from consensus_lab.scenarios.catalogue import refuse_unrepeatable
from consensus_lab.scenarios.narration import Fold
from consensus_lab.scenarios.releases import current_release
from consensus_lab.scenarios.scenario import Scenario, from_stored_text
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim import World, WorldStep
from consensus_lab.sim.invariant_checker import InvariantChecker
from consensus_lab.sim.trace_files import portable

FILE = '''"""{title}

    consensus-lab run {name}
    pytest {name}
"""

from consensus_lab.scenarios.saved_scenario import story

saved = story(
    r"""
{script}""",
    __file__,
)


def {function}() -> None:
    performance = saved.perform()
    assert performance.succeeded, performance.failure or performance.unexpected
'''


def story(text: str, file: str) -> Scenario:
    """What a saved Python file calls with its text."""
    return from_stored_text(text.strip(), file)


def scenario_text(
    title: str,
    start: World,
    steps: Sequence[WorldStep],
    narration: Mapping[int, Sequence[str]] | None = None,
    folder: Path | None = None,
    folds: Mapping[int, Fold] | None = None,
    board: str = "",
) -> str:
    """The text of a scenario file in this folder. Raises BadInput for a run that would not go the same way again.

    With the `folds` and the `board` of its deck, the file also shows the same pictures.
    """
    refuse_unrepeatable(start.cast)
    folder = (folder or Path()).absolute()
    lines = [*_head(title, start, folder, board), *_lines(start, steps, narration or {}, folds or {})]
    script = "\n".join(lines) + "\n"
    again = story(script, str(folder / "saved.txt")).perform()
    if again.failure or [step.outcome for step in again.trace] != [step.outcome for step in steps]:
        raise BadInput(f"it would not go the same way again: {again.failure or 'a step has other effects'}")
    return script


def python_text(
    title: str, start: World, steps: Sequence[WorldStep], narration: Mapping[int, Sequence[str]], path: Path
) -> str:
    """The file for `path`. Raises BadInput for a run that would not go the same way again."""
    script = scenario_text(title, start, steps, narration, path.parent)
    if '"""' in script:
        raise BadInput("it contains three quotation marks in a row, so it cannot stand in a Python file")
    heading, name = (one_line(text).replace("\\", "\\\\") for text in (title, path.name))  # they stand in a docstring
    return FILE.format(title=heading, name=name, script=script, function=path.stem.replace("-", "_"))


def _head(title: str, start: World, folder: Path, board: str) -> Iterator[str]:
    header = portable(header_for(start.cast), folder)
    yield f"title: {' '.join(title.split())}"
    yield f"release: {current_release()}"
    yield f"protocol: {header.protocol}"
    if header.cast:
        yield f"cast: {write_parameters(header.cast)}"
    yield f"invariants: {', '.join(claim.name for claim in start.cast.invariants) or 'all'}"
    if board:
        yield f"board: {board}"
    yield ""


def _lines(
    start: World, steps: Sequence[WorldStep], narration: Mapping[int, Sequence[str]], folds: Mapping[int, Fold]
) -> Iterator[str]:
    checker, violated = InvariantChecker(start.cast), set[str]()
    for number, world in enumerate([start, *(step.world for step in steps)]):
        names = [violation.invariant.name for violation in checker.violations(world)]
        yield from (f"expect violated {name}" for name in names if name not in violated)
        violated.update(names)
        yield from (f"> {' '.join(sentence.split())}" for sentence in narration.get(number, ()))
        if (fold := folds.get(number)) is not None:
            yield f"unfold {fold.detail}" if fold.detail else "rounds"
            yield from [f"fold {fold.sentence}"] * bool(fold.sentence)
        yield from (str(step.choice) for step in steps[number : number + 1])
    end = steps[-1].world if steps else start
    for node in start.cast.addresses:
        decided = [decision.value for decision in end.decisions if decision.node == node]
        yield f"expect {node} decided {render(decided[-1])}" if decided else f"expect {node} undecided"
