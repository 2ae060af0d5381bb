"""The end of the page "Beside TLA+", on Zab.tla: what each rule of ours comes to there, and every difference."""

from collections.abc import Iterable, Iterator

from tests.check.refinement.differences import DIFFERENCES
from tests.check.refinement.explaining import Difference, Explanation
from tests.check.refinement.holding import Held

TABLE_HEAD = "| Our rule, or the injected fault | In Zab.tla |\n|---|---|\n"
AFTER = """
### Where our servers differ {#where-ours-differs}

"""


def page(text: str, steps: Iterable[Held]) -> str:
    """The page with this text, written anew from its table of rules onward."""
    prose = text.partition(TABLE_HEAD)[0]
    return prose + table(steps) + AFTER + "\n".join(map(section, DIFFERENCES))


def table(steps: Iterable[Held]) -> str:
    """A line for each rule, with each way in which it is explained."""
    ways: dict[str, set[str]] = {}
    for step in steps:
        if step.rule and step.explanation is not None and step.explanation.actions:
            ways.setdefault(step.rule, set()).add(in_words(step.explanation))
    rows = (f"| `{rule}` | {'<br>'.join(sorted(ways[rule]))} |\n" for rule in sorted(ways))
    return TABLE_HEAD + "".join(rows)


def in_words(explanation: Explanation) -> str:
    """The specification's actions in their order, several alike in a row said once; then what we do otherwise."""
    differences = {difference.name for difference in DIFFERENCES}
    actions = dict.fromkeys(action for action in explanation.actions if action not in differences)
    return " ".join([" + ".join(actions), *_bracketed(sorted(explanation.differences))]).strip()


def _bracketed(names: list[str]) -> Iterator[str]:
    if names:
        yield f"({', '.join(names)})"


def section(difference: Difference) -> str:
    """What it is, where it is, and why."""
    what = str(type(difference).__doc__)
    return (
        f"#### {difference.name}\n\n{what}\n\n{difference.why}\n\n"
        f"In Zab.tla: {difference.action}. In our code: {difference.where}.\n"
    )
