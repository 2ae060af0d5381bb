"""Runs the tests of a lesson so that a file gets the same marks everywhere.

Begin with `child_process`.

- `child_process` runs the tests in a process of their own, and `warm_process` keeps such a process ready, for speed.
- `launcher` starts those processes, and `ready_session` lets one collect the tests before it is asked for a grade.
- `process_limits` limits the time and memory of that process, and `events` turns its log into results.
- `control` tells a fault of the grader, or of a broken library, from a mistake of the student.
- `probes` checks the internals of Python that marks rely on, and `imports` decides which modules stay compiled.
- `system` says whether tests with real servers can run here.
"""
