"""Lint: finds what keeps a process from being searched and replayed, and says what to do instead.

A rule must depend only on its state and its message. Searches, replays and all arguments about a protocol rely on that.
The lint has three jobs:

- `processes` reads the source of processes without running it, so it misses a hidden use of a clock or of randomness.
- `recipes` does the same for recipes, with the rules of the subject whose clients run them.
- `trial` runs a cast, and may notice the effect of what reading has missed.

`source` has what the two readers share, and `targets` applies all three jobs to anything that a user may name.

Begin with `targets`, which the command calls.
"""
