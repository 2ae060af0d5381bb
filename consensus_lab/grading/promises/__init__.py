"""Judges a student's rule by its promise, on generated cases. Only the tests of lessons import this, and hypothesis."""

import os

HYPOTHESIS = "6.170.15"
"""The version that pyproject.toml pins. Another one draws other cases."""

# On import, hypothesis would load the plugins of all installed packages. One of them can take longer than a grading.
os.environ.setdefault("HYPOTHESIS_NO_PLUGINS", "1")
