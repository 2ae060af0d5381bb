"""Saves a run as a text scenario, or as a Python file with that text, which is also a test for pytest."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from consensus_lab.kernel import Address
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.trace import header_for, write_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import one_line
from consensus_lab.plugins.catalogue import refuse_unrepeatable
from consensus_lab.presentation.picture import Thought
from consensus_lab.scenarios.narration import Fold
from consensus_lab.scenarios.releases import current_release
from consensus_lab.scenarios.scenario import Scenario, from_stored_text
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
    """Turn the text in a saved Python file into a scenario. That file calls this function, and passes its own path."""
    return from_stored_text(text.strip(), file)


def scenario_text(
    title: str,
    start: World,
    steps: Sequence[WorldStep],
    narration: Mapping[int, Sequence[str]] | None = None,
    folder: Path | None = None,
    folds: Mapping[int, Fold] | None = None,
    board: str = "",
    variant: str = "",
    thoughts: Mapping[int, Thought] | None = None,
) -> str:
    """Write a run as the text of a scenario file, which will be saved in `folder`.

    `narration`, `folds` and `thoughts` are keyed by the number of steps before them. The folds say how steps are
    grouped into slides, and `board` names the kind of picture. `variant` says how the protocol is broken or simplified.
    Raises BadInput if the text would not repeat the run exactly.
    """
    refuse_unrepeatable(start.cast)
    folder = (folder or Path()).absolute()
    lines = [
        *_header_lines(title, start, folder, board, variant),
        *_step_lines(start, steps, narration or {}, folds or {}, thoughts or {}),
        *_expected_decisions(start.cast.addresses, end=steps[-1].world if steps else start),
    ]
    script = "\n".join(lines) + "\n"

    # Play the text once, so that we never save a file that does something else.
    repeated = story(script, str(folder / "saved.txt")).perform()
    if repeated.failure or [step.outcome for step in repeated.trace] != [step.outcome for step in steps]:
        raise BadInput(f"it would not go the same way again: {repeated.failure or 'a step has other effects'}")
    return script


def python_text(
    title: str, start: World, steps: Sequence[WorldStep], narration: Mapping[int, Sequence[str]], path: Path
) -> str:
    """The text of a Python file at `path` with this run. Raises BadInput if it would not go the same way again."""
    script = scenario_text(title, start, steps, narration, path.parent)
    if '"""' in script:
        raise BadInput("it contains three quotation marks in a row, so it cannot be embedded in a Python file")
    function = path.stem.replace("-", "_")
    return FILE.format(title=_for_docstring(title), name=_for_docstring(path.name), script=script, function=function)


def _for_docstring(text: str) -> str:
    return one_line(text).replace("\\", "\\\\")


def _header_lines(title: str, start: World, folder: Path, board: str, variant: str) -> Iterator[str]:
    header = portable(header_for(start.cast), folder)  # with the paths of the user's files relative to the folder
    yield f"title: {' '.join(title.split())}"
    yield f"release: {current_release()}"
    yield f"protocol: {header.protocol}"
    if header.cast:
        yield f"cast: {write_parameters(header.cast)}"
    yield f"invariants: {', '.join(claim.name for claim in start.cast.invariants) or 'all'}"
    if board:
        yield f"board: {board}"
    if variant:
        yield f"variant: {' '.join(variant.split())}"
    yield ""


def _step_lines(
    start: World,
    steps: Sequence[WorldStep],
    narration: Mapping[int, Sequence[str]],
    folds: Mapping[int, Fold],
    thoughts: Mapping[int, Thought],
) -> Iterator[str]:
    """Yield the script's lines after the header.

    For each world of the run, we write the invariants that it is the first to violate, its narration, any change in how
    steps are grouped into slides (a fold), and then the step that leads to the next world.
    """
    checker = InvariantChecker(start.cast)
    violated_before: set[str] = set()
    worlds = [start, *(step.world for step in steps)]
    for number, world in enumerate(worlds):
        violated = [violation.invariant.name for violation in checker.violations(world)]
        for name in violated:
            if name not in violated_before:
                yield f"expect violated {name}"
        violated_before.update(violated)
        if number in thoughts:
            thought = thoughts[number]
            yield f"think {thought.node}: {' '.join(thought.text.split())}"
        for sentence in narration.get(number, ()):
            yield f"> {' '.join(sentence.split())}"  # a line of narration
        if number in folds:
            yield from _fold_lines(folds[number])
        if number < len(steps):
            yield str(steps[number].choice)


def _fold_lines(fold: Fold) -> Iterator[str]:
    """Yield the lines that say how the next steps are grouped into slides.

    ``unfold DETAIL`` asks for finer slides, and ``rounds`` goes back to the usual ones. ``fold SENTENCE`` shows several
    steps as one slide with this caption.
    """
    yield f"unfold {fold.detail}" if fold.detail else "rounds"
    if fold.sentence:
        yield f"fold {fold.sentence}"
    if fold.drawn:
        yield f"draw {fold.drawn}"


def _expected_decisions(nodes: Sequence[Address], end: World) -> Iterator[str]:
    """A line for each node that expects its last decision, so that the saved run is also a test."""
    for node in nodes:
        decided = [decision.value for decision in end.decisions if decision.node == node]
        if decided:
            yield f"expect {node} decided {render(decided[-1])}"
        else:
            yield f"expect {node} undecided"
