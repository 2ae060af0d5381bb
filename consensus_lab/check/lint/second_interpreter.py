"""Runs the classes that are linted in a new interpreter, and prints each step.

Usage: ``python -m consensus_lab.check.lint.second_interpreter TARGET WORDS``.
"""

import json
import sys
from dataclasses import asdict

from consensus_lab.check.lint.trial import try_out
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.scenarios.targets import cast_of

# This trial is shorter than the usual one, because the lint runs it twice.
SEEDS = 5
STEPS = 100


def main(target: str, parameter_text: str) -> None:
    """Run the target with faults, and print a line of JSON for each step. `parameter_text` is like "acceptors=4"."""
    cast = cast_of(target, read_parameters(parameter_text))
    trial = try_out(cast, seeds=SEEDS, steps=STEPS)
    for step in trial.lines:
        print(json.dumps(asdict(step)))


if __name__ == "__main__":
    main(*sys.argv[1:])
