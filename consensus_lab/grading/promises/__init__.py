"""Property-based tests of a student's method (a rule). The property is called a requirement, or a promise.

- `judge`: `keeps`, which draws cases with the library hypothesis and shrinks one that fails. Begin there.
- `drawing`: the calls of hypothesis. It is imported only for cases that are not recorded.
- `trial`: one case, as a requirement sees it, and the message if it fails.
- `due`: what a check demands, for the picture of a failure.
- `pools`: the values from which cases are drawn. `samples` has those that need no hypothesis.
- `recorded_cases`: the cases that hypothesis is known to draw, which saves the time for drawing them.
- `single_node`: runs one node, while the requirement plays all the others. A `reaction` is what it did.
- `mistakes`: the sentences that say what that node did wrong. `short_forms` writes the values in them.
- `common_errors`, `missing_calls`: advice for a beginner whose rule has failed.

This file must not import hypothesis, which is slow to load and which the tests of a project do not need.
"""

import os

HYPOTHESIS = "6.187.2"
"""The version that pyproject.toml pins. Another one draws other cases."""

# On import, hypothesis would load the plugins of all installed packages. One of them can take longer than a grading.
os.environ.setdefault("HYPOTHESIS_NO_PLUGINS", "1")
