"""A learner's way through the course, and a teacher's work with a class.

- `steps` has the order of the course, and the steps of which each unit consists.
- `turns` has the moments of a story at which the learner picks a node's move.
- `work` finds, merges and packs a student's answers.
- `classroom` reads class lists and submissions, and writes the marks.
- `sweep` grades a class, or runs other checks, in parallel.

Begin with `steps/path.py`, from which the terminal and the site get the order of the units:

    >>> from consensus_lab.course.steps.path import path_units
    >>> [unit.name for unit in path_units()[:3]]
    ['01_two_phase_commit', '02_three_phase_commit', '03_paxos']
"""
