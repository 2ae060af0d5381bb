"""All that a reader can be shown of a run, and what must not be in it."""

import io
import re
from contextlib import redirect_stdout

from consensus_lab.cli.report import print_result, print_steps
from consensus_lab.grading.findings import trail
from consensus_lab.kernel.display import message_text
from consensus_lab.narrator.runs import RunNarration
from consensus_lab.narrator.steps import sentence
from consensus_lab.scenarios.spacetime import export

RAW = re.compile(r"\b(Zxid|Ballot)\(|\bTxn\(zxid|[(=]\w+\(\w+=")
"""A ballot, a zxid or a transaction as Python makes it, or any record with named fields inside another."""


def raw_values(*texts):
    return [line for text in texts for line in text.splitlines() if RAW.search(line)]


def on_the_site(performance):
    """What the site's player shows of steps, decisions and states."""
    for frame in export(performance)["frames"]:
        yield from (frame.get("shown", frame["choice"]), *(each["value"] for each in frame["decisions"]))
        for state in frame["states"].values():
            yield from (*state["journal"], *state["unwritten"], *state["timers"])


def told_in_every_way(start, steps):
    """By the checker and the browser, the step view, the fuzzer, the grader, and the command `run`."""
    yield from map(sentence, steps)
    yield from (sentence(step, message_text) for step in steps)
    yield from map(str, RunNarration(start, steps).lines())
    yield from trail(tuple(steps))
    with redirect_stdout(io.StringIO()) as printed:
        print_steps(steps)
        violations = steps[-1].world.violations() if steps else ()
        print_result(start, steps, [(len(steps) - 1, violation) for violation in violations])
    yield printed.getvalue()
