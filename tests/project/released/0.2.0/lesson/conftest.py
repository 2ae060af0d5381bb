"""Lets plain `pytest` in this folder find your exercise.py, count points, and keep the trace of what fails."""

from consensus_lab.grading.pytest_plugin import exercise, pytest_configure

__all__ = ["exercise", "pytest_configure"]
