"""Generates problems for sheets and for "Practice" on the site. Their answers are read from simulated runs.

Begin with `problem.py` for a single problem, and with `catalogue.py` for how a seed becomes a sheet. README.md in this
folder says how to add a kind of problem. Here is the first problem of one kind, for the seed 1:

    >>> from consensus_lab.problems.catalogue import all_kinds, problems_of
    >>> problem = next(problems_of(all_kinds()["logical-clock"], seed="1"))
    >>> print(problem.question)
    What is the value of each replica's clock after the last step?
    >>> problem.right
    ['r1 = 5', 'r2 = 5', 'r3 = 5']
"""
