"""What the project on single-decree consensus needs to judge any design.

`scripts` says in which orders rival attempts are interleaved, and `attempts` plays such
a script. `duels` looks for a network on which rivals never let each other finish.
"""
