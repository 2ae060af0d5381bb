"""What the grader needs for the lesson on two-phase commit.

Begin with `requirements`, which has the checks of single rules. A student's rules may
not import this package.
"""
