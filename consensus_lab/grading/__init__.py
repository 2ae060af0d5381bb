"""Lessons and their exercises: the tests of an answer, its grade, and the report for the student.

Begin with `grade.py`, which runs a lesson's tests in a child process and adds up their points. README.md in this folder
is the guide. The tests are made of checks such as `script`, which here catches a caller that never asks the server:

    >>> from consensus_lab.grading.exercise_checks import script
    >>> from consensus_lab.protocols import ping
    >>> from consensus_lab.protocols.ping.caller import Caller
    >>> class SilentCaller(Caller):
    ...     def send_request(self, seat, ctx):
    ...         pass
    >>> story = '''
    ... submit caller Book
    ... run
    ... expect caller decided Success(A1)
    ... '''
    >>> try:
    ...     script(ping.cast(caller=SilentCaller), story)
    ... except AssertionError as failure:
    ...     print(str(failure).splitlines()[0])
    expected caller decided Success(A1), but caller is up and decided Unknown(A1)
"""


def is_of_exercises(name: str) -> bool:
    """Whether this dotted name is a subject's package `teaching.exercises`, or something in it."""
    return ".teaching.exercises." in f".{name}."


def is_of_grader(module: str) -> bool:
    """Whether a module takes part in grading: it is in this package, or it holds the requirements of a subject."""
    return f"{module}.".startswith(f"{__name__}.") or is_of_exercises(module)
