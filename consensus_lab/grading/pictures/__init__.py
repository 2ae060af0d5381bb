"""Makes the picture of a failing exercise: the state before, what the student's code did, and what is required.

- `failures`: `picture_of`, which chooses among the two kinds of pictures. Begin there.
- `recording`: plays a failing case again, and records the step or the call that has failed.
- `cases`: the picture of that step or call. `demands` marks what differs from the requirement.
- `paths`: traces the student's lines in that step or call. `own_code` reads their text, and `expressions` their values.
- `values`: fields and arguments as chips.
- `runs`: the picture of a failing run of several nodes, from the protocol's own board.
- `counterexamples`: the picture of a project's failing run, with the guess at its faulty step. `steps` has its
  sentences, and `servers` the fields and logs. `outline` chooses its lines of code, and `quorums` finds a condition
  that keeps failing.
- `files`: stores a picture beside its trace, for the screen.

A picture is made only after the verdict, and only for a student who practices. It never runs the library's rule.
"""
