"""What the grader needs for the lesson on Raft. A student may not import it.

Begin with `requirements`, which has the checks of single rules.
"""
