"""Steps: see a run fail, be the node, write the rule, and see the same run on that rule.

A step is data that the terminal, the site and the book all read. README.md in this folder explains how to write one.

Begin with `files`, which reads a lesson's steps. A step names its failing story, its turn and its exercise:

    >>> from consensus_lab.course.steps.files import steps_of
    >>> from consensus_lab.grading.lessons import find_lesson
    >>> step = steps_of(find_lesson("paxos")).named("make-the-promise")
    >>> step.story, step.turn, step.exercise
    ('paxos/promise-forgotten', 'paxos/higher-prepare', 'PromisingAcceptor')
"""
